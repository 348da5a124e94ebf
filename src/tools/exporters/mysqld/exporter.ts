/** The MySQL exporter: one server on the telemetry path, and any server on `/probe?target=…`. */
import { errorText, type Logger } from '../../../lib/base/index.ts';
import { type Exporter, type ExporterRequest, HttpError } from '../exporter.ts';
import { Exposition } from '../exposition.ts';
import { collectorFlags } from '../flags.ts';
import { scrapeTimeoutMs, stopwatch, withTimeout } from '../timing.ts';
import type { Collector, Query } from './collector.ts';
import { openConnection } from './connection.ts';
import { globalStatus } from './global_status.ts';
import { globalVariables } from './global_variables.ts';
import { innodbCmp, innodbCmpmem } from './innodb_compression.ts';
import { addressSettings, loadSections, type Section } from './my_cnf.ts';
import { slaveStatus } from './slave_status.ts';

const collectors: Readonly<Record<string, Collector>> = {
  global_status: globalStatus,
  global_variables: globalVariables,
  slave_status: slaveStatus,
  'info_schema.innodb_cmp': innodbCmp,
  'info_schema.innodb_cmpmem': innodbCmpmem,
};

const prefixed = (prefix: string, names: string): string[] => names.split(/\s+/).map((name) => prefix + name);
const unsupported = [
  ...prefixed(
    '',
    `auto_increment.columns binlog_size engine_innodb_status engine_tokudb_status heartbeat mysql.user
    slave_hosts sys.user_summary`,
  ),
  ...prefixed(
    'info_schema.',
    `clientstats innodb_metrics innodb_tablespaces processlist query_response_time replica_host
    rocksdb_perf_context schemastats tables tablestats userstats`,
  ),
  ...prefixed(
    'perf_schema.',
    `eventsstatements eventsstatementssum eventswaits file_events file_instances indexiowaits memory_events
    replication_applier_status_by_worker replication_group_member_stats replication_group_members
    tableiowaits tablelocks`,
  ),
];

interface Scrape {
  readonly section: Section;
  readonly names: readonly string[];
  readonly firstStatement: string;
  readonly timeoutMs: number;
}

async function scrape(
  { section, names, firstStatement, timeoutMs }: Scrape,
  log: Logger,
): Promise<Exposition> {
  const out = new Exposition();
  const total = stopwatch();
  let connection: ReturnType<typeof openConnection> | undefined;
  const query: Query = async (sql) => {
    connection ??= openConnection(section);
    return withTimeout(connection.query(sql), Math.max(1, timeoutMs - total() * 1000));
  };
  const attempt = async (collector: string, work: () => Promise<unknown>): Promise<boolean> => {
    const elapsed = stopwatch();
    const err = await work().then(() => undefined, errorText);
    out.set('mysql_exporter_collector_duration_seconds', 'Duration of the collector.', elapsed(), {
      collector,
    });
    const target = section['socket'] || `${section['host']}:${section['port']}`;
    if (err !== undefined) log.error({ collector, target, err }, 'Failed to query the MySQL server');
    return err === undefined;
  };
  const isUp = await attempt('connection', () => query(firstStatement));
  for (const [name, collect] of Object.entries(collectors)) {
    if (!isUp || !names.includes(name)) continue;
    const collector = `collect.${name}`;
    const isSuccess = await attempt(collector, () => collect(query, out));
    out.set('mysql_exporter_collector_success', 'Whether the collector succeeded.', Number(isSuccess), {
      collector,
    });
  }
  connection?.close();
  const result = isUp ? out : new Exposition();
  result.set('mysql_up', 'Whether the server accepted a connection.', Number(isUp));
  return result;
}

function targetOf({ query }: ExporterRequest): Section {
  try {
    return addressSettings(query.get('target') ?? '');
  } catch (error) {
    throw new HttpError(
      400,
      query.get('target') ? `invalid target: ${errorText(error)}` : 'target is required',
    );
  }
}

export const mysqldExporter: Exporter = {
  name: 'mysqld_exporter',
  port: 9104,
  flags: {
    'config.my-cnf': ['.my.cnf', 'Option file with the credentials.'],
    'mysqld.address': ['localhost:3306', 'Server address: host:port or unix:///path.'],
    'mysqld.username': ['', 'User name. The password is read from MYSQLD_EXPORTER_PASSWORD.'],
    'tls.insecure-skip-verify': [false, "Do not verify the server's certificate."],
    'timeout-offset': ['0.25', "Seconds to subtract from the scrape's timeout."],
    'exporter.lock_wait_timeout': ['2', 'Seconds to wait for a metadata lock.'],
    'exporter.enable_lock_wait_timeout': [true, 'Set lock_wait_timeout on the connection. On by default.'],
    ...collectorFlags('collect', Object.keys(collectors), unsupported),
  },
  create(flags, log) {
    flags.rejectUnsupported('collect', unsupported, 'mysqld_exporter');
    const enabled = Object.keys(collectors).filter((name) => flags.isOn(`collect.${name}`));
    const offset = flags.number('timeout-offset');
    const lockSeconds = Math.ceil(flags.number('exporter.lock_wait_timeout'));
    const firstStatement = flags.isOn('exporter.enable_lock_wait_timeout')
      ? `SET lock_wait_timeout = ${lockSeconds}`
      : 'SELECT 1';
    let sections = loadSections(flags);
    const collect = (
      request: ExporterRequest,
      name = 'client',
      target: Section = {},
    ): Promise<Exposition> => {
      const section = sections.get(name);
      if (section === undefined)
        throw new HttpError(400, `Could not find config section [${name}] with a user`);
      const selected = request.query.getAll('collect[]');
      const unknown = selected.find((one) => !enabled.includes(one));
      if (unknown !== undefined) throw new HttpError(400, `disabled or unsupported collector: ${unknown}`);
      const names = selected.length > 0 ? selected : enabled;
      return scrape(
        {
          section: { ...section, ...target },
          names,
          firstStatement,
          timeoutMs: scrapeTimeoutMs(request, offset),
        },
        log,
      );
    };
    return {
      collect,
      routes: {
        '/probe': (request) =>
          collect(request, request.query.get('auth_module') || 'client', targetOf(request)),
      },
      reload() {
        sections = loadSections(flags);
      },
    };
  },
};
