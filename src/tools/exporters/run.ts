/** What all exporters share: common flags and routes, metrics about the process, reloading and shutdown. */
import type { Server } from 'node:http';
import { createLogger, errorText, type Logger, logLevels } from '../../lib/base/index.ts';
import { type Exporter, type ExporterInstance, HttpError, type Route } from './exporter.ts';
import { Exposition } from './exposition.ts';
import { type FlagSpecs, Flags, type GivenFlags } from './flags.ts';
import { serve } from './server.ts';

const shutdownTimeoutMs = 2_000;
const startSeconds = Date.now() / 1000 - process.uptime();

export function allFlags(exporter: Exporter): FlagSpecs {
  return {
    'web.listen-address': [[`:${exporter.port}`], 'Address to listen on. Repeatable.'],
    'web.telemetry-path': ['/metrics', 'Path of the metrics.'],
    'web.config.file': ['', 'Web configuration file, for TLS and authentication.'],
    'web.disable-exporter-metrics': [false, 'Leave out the process_* metrics.'],
    'log.level': ['info', 'One of debug, info, warn, error.'],
    'log.format': ['logfmt', 'One of logfmt, json.'],
    ...exporter.flags,
  };
}

function addProcessMetrics(out: Exposition): void {
  const { user, system } = process.cpuUsage();
  out.set('process_cpu_seconds_total', 'User and system CPU time.', (user + system) / 1e6);
  out.set('process_resident_memory_bytes', 'Resident memory size.', process.memoryUsage.rss());
  out.set('process_start_time_seconds', 'Start of the process, in Unix time.', startSeconds);
}

/** Reloads on SIGHUP and through the returned route, and records the outcome in `status`. */
function enableReload(name: string, reload: () => void, status: Exposition, log: Logger): Route {
  const record = (isSuccess: boolean): void => {
    const prefix = `${name}_config_last_reload`;
    status.set(`${prefix}_successful`, 'Whether the last reload succeeded.', Number(isSuccess));
    if (isSuccess)
      status.set(
        `${prefix}_success_timestamp_seconds`,
        'Time of the last successful reload.',
        Date.now() / 1000,
      );
  };
  const attempt = (): string | undefined => {
    try {
      reload();
      record(true);
      log.info('Reloaded the configuration');
      return undefined;
    } catch (error) {
      record(false);
      log.error({ err: error }, 'Failed to reload the configuration; keeping the previous one');
      return errorText(error);
    }
  };
  record(true);
  process.on('SIGHUP', attempt);
  return ({ method }) => {
    if (method !== 'POST') throw new HttpError(405, 'This endpoint requires a POST request.');
    const failure = attempt();
    if (failure !== undefined) throw new HttpError(500, `failed to reload config: ${failure}`);
    return '';
  };
}

function createRoutes(name: string, instance: ExporterInstance, flags: Flags, version: string, log: Logger) {
  const status = new Exposition();
  status.set(`${name}_build_info`, 'The version of Torchring.', 1, { branch: 'torchring', version });
  const routes = new Map<string, Route>(Object.entries(instance.routes ?? {}));
  const path = flags.text('web.telemetry-path');
  if (!path.startsWith('/')) throw new Error('invalid --web.telemetry-path: it must start with "/"');
  routes.set('/', () => `Torchring ${version} ${name}\n\n${[...routes.keys()].sort().join('\n')}\n`);
  routes.set('/-/healthy', () => 'Healthy');
  if (instance.reload) routes.set('/-/reload', enableReload(name, instance.reload, status, log));
  return routes.set(path, async (request) => {
    const collected = await instance.collect?.(request);
    const out = new Exposition();
    out.merge(status, log);
    if (!flags.isOn('web.disable-exporter-metrics')) addProcessMetrics(out);
    if (collected !== undefined) out.merge(collected, log);
    return instance.stream === undefined ? out : followedBy(out, instance.stream());
  });
}

function* followedBy(first: Exposition, rest: Iterable<string>): Generator<string> {
  yield first.toString();
  yield* rest;
}

/** Serves until SIGINT or SIGTERM. Rejects if the exporter cannot start. */
export async function runExporter(exporter: Exporter, given: GivenFlags, version: string): Promise<void> {
  const flags = new Flags(allFlags(exporter), given);
  const log = createLogger({
    level: flags.choice('log.level', logLevels),
    format: flags.choice('log.format', ['logfmt', 'json']),
  });
  const instance = exporter.create(flags, log, version);
  if (flags.isOn('config.check')) return log.info('The configuration is valid');
  const servers: Server[] = [];
  try {
    const routes = createRoutes(exporter.name, instance, flags, version, log);
    for (const address of flags.list('web.listen-address')) {
      servers.push(await serve(address, routes, flags.text('web.config.file'), log));
      log.info({ exporter: exporter.name, address }, 'Listening');
    }
    await new Promise((resolve) => process.on('SIGINT', resolve).on('SIGTERM', resolve));
  } finally {
    for (const server of servers) server.close();
    instance.close?.();
  }
  // process.exit() would wait for a thread that is blocked on a hung mount.
  setTimeout(() => process.removeAllListeners('SIGTERM').kill(process.pid), shutdownTimeoutMs).unref();
}
