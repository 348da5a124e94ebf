/** Reads a Prometheus' targets, rules and size from its HTTP API. */
import type { CopiedRule } from '../../../alerts/state/index.ts';
import { SourceError, type SourceServer, serverConfigOf } from '../../../bulk/migrate/index.ts';
import { Labels, parseFloatText } from '../../../lib/model/index.ts';
import type { Intake } from '../machine/state.ts';
import { labelsId } from './origins.ts';

/** The out-of-order window of a server that does not show its configuration. Nothing but the retention limits it. */
const unknownWindowMs = Number.MAX_SAFE_INTEGER;

type Server = Pick<SourceServer, 'data' | 'text'>;
type Texts = Readonly<Record<string, string>>;

export interface SourceTarget {
  readonly scrapePool: string;
  readonly job: string;
  readonly instance: string;
  readonly health: string;
}

export interface SourceGroup {
  readonly file: string;
  readonly name: string;
  readonly intervalMs: number;
  /** `record` is empty for an alerting rule. */
  readonly rules: readonly { readonly record: string }[];
}

export interface Survey {
  readonly targets: readonly (SourceTarget & { readonly labelsId: number })[];
  readonly groups: readonly SourceGroup[];
  readonly rules: readonly { readonly group: string; readonly name: string }[];
  readonly hasAlertmanager: boolean;
  readonly isVersion2: boolean;
}

export interface SourceSize {
  readonly bytes: number;
  readonly oldestMs: number;
}

interface ListedAlert {
  readonly labels: Texts;
  readonly annotations?: Texts | null;
  readonly state: string;
  readonly activeAt: string;
  readonly keepFiringSince?: string;
  readonly value: string;
}

interface ListedGroup {
  readonly file: string;
  readonly name: string;
  /** In seconds. */
  readonly interval: number;
  readonly rules: readonly {
    readonly type: string;
    readonly name: string;
    readonly health: string;
    readonly labels?: Texts | null;
    readonly alerts?: readonly ListedAlert[] | null;
  }[];
}

async function groupsOf(
  server: Server,
  parameters: Texts,
  signal: AbortSignal,
): Promise<readonly ListedGroup[]> {
  const { groups } = (await server.data('/api/v1/rules', parameters, signal)) as {
    groups?: ListedGroup[] | null;
  };
  return groups ?? [];
}

/** Some packages are built without a version. Prometheus 3 needs Go 1.22. */
function isVersion2({ version = '', goVersion = '' }: Partial<Texts>): boolean {
  return version === '' ? Number(/^go1\.(\d+)/.exec(goVersion)?.[1]) < 22 : version.startsWith('2.');
}

export async function hasAlertmanager(server: Server, signal: AbortSignal): Promise<boolean> {
  const { activeAlertmanagers } = (await server.data('/api/v1/alertmanagers', {}, signal)) as {
    activeAlertmanagers?: readonly unknown[] | null;
  };
  return Boolean(activeAlertmanagers?.length);
}

/** A server whose start is unknown, as behind a proxy that hides the route, counts as having always run. */
export async function startedMsOf(server: Server, signal: AbortSignal): Promise<number> {
  try {
    const { startTime = '' } = (await server.data(
      '/api/v1/status/runtimeinfo',
      {},
      signal,
    )) as Partial<Texts>;
    return Date.parse(startTime) || 0;
  } catch (error) {
    if (error instanceof SourceError && error.kind === 'fatal') return 0;
    throw error;
  }
}

interface ListedTarget {
  readonly scrapePool: string;
  readonly health: string;
  readonly labels: Texts;
}

/** A pod's discovered labels take kilobytes. */
const neededOf = ({ scrapePool, health, labels = {} }: Partial<ListedTarget>) => ({
  scrapePool,
  job: labels['job'] ?? '',
  instance: labels['instance'] ?? '',
  health,
  labelsId: labelsId(Labels.fromRecord(labels)),
});

export async function surveyOf(server: Server, signal: AbortSignal): Promise<Survey> {
  const { activeTargets } = (await server.data('/api/v1/targets', { state: 'active' }, signal, neededOf)) as {
    activeTargets: Survey['targets'];
  };
  const groups = await groupsOf(server, { exclude_alerts: 'true' }, signal);
  const build = (await server.data('/api/v1/status/buildinfo', {}, signal)) as Partial<Texts>;
  return {
    isVersion2: isVersion2(build),
    hasAlertmanager: await hasAlertmanager(server, signal),
    rules: groups.flatMap(({ name: group, rules }) => rules.map(({ name }) => ({ group, name }))),
    targets: activeTargets,
    groups: groups.map(({ file, name, interval, rules }) => ({
      file,
      name,
      intervalMs: Math.round(interval * 1000),
      rules: rules.map((rule) => ({ record: rule.type === 'recording' ? rule.name : '' })),
    })),
  };
}

/** The metric families that the server's targets describe. Undefined if a proxy hides them. */
export async function familiesOf(server: Server, signal: AbortSignal): Promise<string[] | undefined> {
  try {
    return Object.keys((await server.data('/api/v1/metadata', { limit_per_metric: '1' }, signal)) ?? {});
  } catch (error) {
    if (error instanceof SourceError && error.kind === 'fatal') return undefined;
    throw error;
  }
}

export async function alertingRulesOf(server: Server, signal: AbortSignal): Promise<CopiedRule[]> {
  const groups = await groupsOf(server, { type: 'alert' }, signal);
  const hasAlerts = groups.some(({ rules }) => rules.some(({ alerts }) => alerts?.length));
  // Read after the alerts, so that they are never newer than the start that they are compared with.
  const serverStartedMs = hasAlerts ? await startedMsOf(server, signal) : 0;
  return groups.flatMap(({ file, name: group, rules }) =>
    rules
      .filter(({ type }) => type === 'alerting')
      .map(({ name, labels, health, alerts }) => ({
        file,
        group,
        name,
        labels: labels ?? {},
        serverStartedMs,
        isEvaluated: health !== 'unknown',
        alerts: (alerts ?? []).map((alert) => ({
          labels: alert.labels,
          annotations: alert.annotations ?? {},
          isFiring: alert.state === 'firing',
          value: parseFloatText(alert.value) ?? Number.NaN,
          activeAtMs: Date.parse(alert.activeAt),
          keepFiringSinceMs:
            alert.keepFiringSince === undefined ? undefined : Date.parse(alert.keepFiringSince),
        })),
      })),
  );
}

/** The size of the compressed samples, without the WAL. A metric that the server lacks counts as 0. */
export async function sizeOf(server: Server, signal: AbortSignal): Promise<SourceSize> {
  const text = await server.text('/metrics', signal);
  const value = (name: string): number => valuesOf(text, `prometheus_tsdb_${name}`)[0] ?? 0;
  return { bytes: value('storage_blocks_bytes'), oldestMs: value('lowest_timestamp') };
}

export async function intakeOf(server: Server, nowMs: number, signal: AbortSignal): Promise<Intake> {
  const config = await serverConfigOf(server, signal);
  const text = await server.text('/metrics', signal).catch((error: unknown) => {
    // A proxy may hide it.
    if (error instanceof SourceError && error.kind === 'fatal') return '';
    throw error;
  });
  const [newestMs = nowMs] = valuesOf(text, 'prometheus_tsdb_head_max_time');
  const [started] = valuesOf(text, 'process_start_time_seconds');
  const appended = valuesOf(text, 'prometheus_tsdb_head_out_of_order_samples_appended_total');
  return {
    newestMs: Math.max(0, Math.min(nowMs, newestMs)),
    outOfOrderWindowMs: config?.outOfOrderWindowMs ?? unknownWindowMs,
    outOfOrderMark:
      started === undefined || appended.length === 0 ? undefined : [started, ...appended].join(),
  };
}

const valuesOf = (text: string, name: string): number[] =>
  Array.from(text.matchAll(new RegExp(`^${name}(?:\\{.*\\})? (\\S+)`, 'gm')), ([, value]) => Number(value));
