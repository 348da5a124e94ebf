/** A running server as the source of an import. */
import type { TimeRange } from '../../../../formats/prometheus_files/index.ts';
import { Matcher, MatchType } from '../../../../lib/model/index.ts';
import { spanAt } from '../../../../storage/transfer/index.ts';
import type { ProgressSink } from '../../progress.ts';
import { periodsOf } from '../periods.ts';
import type { Scope } from '../scope.ts';
import { dayMs, groupCount, type HistoryStart, type Part, type Source } from '../source.ts';
import { DownloadedPeriods, type PeriodsOptions } from './downloaded_periods.ts';
import { Downloader } from './downloader.ts';
import type { ExternalLabels } from './external_labels.ts';
import { findHistory } from './history_range.ts';
import { InstantQuery } from './instant_query.ts';
import { LabelApi } from './label_api.ts';
import { NamePatterns } from './name_patterns.ts';
import type { Protocol } from './protocol.ts';
import { RemoteRead } from './remote_read.ts';
import { SampleSearch } from './sample_search.ts';
import { serverConfigOf } from './server_config.ts';
import { SourceError } from './source_error.ts';
import type { SourceServer } from './source_server.ts';
import { Verifier } from './verifier.ts';
import { VictoriaExport } from './victoria_export.ts';

export type ProtocolName = 'remote-read' | 'victoriametrics' | 'query';

export interface ServerSourceOptions extends PeriodsOptions {
  readonly protocol: ProtocolName;
  /** Those to remove from what remote read returns. Default: the ones in the server's configuration. */
  readonly externalLabels?: ExternalLabels | undefined;
  /** Skips the comparison with the server's counts. */
  readonly isUnverified?: boolean | undefined;
  /** What an earlier attempt at this import has found. */
  readonly start?: HistoryStart | undefined;
}

/** The length of the sample from which the size of the history is estimated. */
const surveyMs = 300_000;
/** Samples of at least this age have usually arrived, so they can be counted. */
const closedAgeMs = 300_000;
const namedMetricsMax = 20;

export async function openServer(
  server: SourceServer,
  options: ServerSourceOptions,
  scope: Scope,
  progress: ProgressSink,
): Promise<Source> {
  const { signal } = options;
  const { stored, cluster, findings } = scope;
  const config = await serverConfigOf(server, signal);
  const external =
    options.protocol === 'remote-read' ? (options.externalLabels ?? config?.externalLabels) : {};
  const plain = protocolOf(server, options.protocol, external ?? {}, scope);
  const patterns = new NamePatterns(plain, findings.warnings);
  const search = new SampleSearch(plain, patterns, signal);
  const { range, listedFromMs } = await findHistory({ server, config, search, signal }, scope);
  const found =
    listedFromMs === undefined
      ? undefined
      : { oldestMs: listedFromMs, atMs: Math.floor(server.clock.nowMs()) };
  const [start, closedMs] = [options.start ?? found, Math.floor(cluster.nowMs - closedAgeMs)];
  const verifier = options.isUnverified
    ? undefined
    : new Verifier(server, closedMs, start, findings.warnings);
  await verifier?.checkSource(stored, signal);
  if (range === undefined) return { description: server.url, bytes: 0, parts: [], close() {} };
  if (options.protocol === 'victoriametrics') await warnOfVmranges(server, range, findings.warnings, signal);
  const ambiguous = await ambiguousLabels(external, search, range, scope);
  const protocol = ambiguous.size === 0 ? plain : new RemoteRead(server, external ?? {}, ambiguous);
  const downloader = new Downloader(server, protocol, patterns, scope);
  const sample = new DownloadedPeriods(downloader, undefined, scope, options);
  const rates = await survey(sample, range, progress).finally(() => sample.close());
  for (const timeMs of [range.minMs, range.maxMs]) scope.admitTime(timeMs);
  const plan = planPeriods(range, rates, scope);
  const periods = new DownloadedPeriods(downloader, verifier, scope, options);
  const parts = plan.map(
    ({ range: own, ...period }, i): Part => ({
      ...period,
      key: [protocol.name, own.minMs, own.maxMs, 'counted'].join(),
      fetch: (onProgress) =>
        periods.fetch(own, plan[i + 1]?.range, (share) =>
          onProgress(`downloaded ${Math.floor(100 * share)}% of ${period.name}`),
        ),
      read: (group, isUpEnough) => periods.read(own, group, isUpEnough),
    }),
  );
  const description = `${server.url}, by ${protocol.name}`;
  return { description, bytes: 0, parts, start, closedMs, close: () => periods.close() };
}

function protocolOf(
  server: SourceServer,
  name: ProtocolName,
  external: ExternalLabels,
  { findings }: Scope,
): Protocol {
  if (name === 'query') return new InstantQuery(server, findings);
  return name === 'victoriametrics'
    ? new VictoriaExport(server, findings.warnings)
    : new RemoteRead(server, external);
}

/** The names of the external labels that some series has of its own, with the same value. Also tells the user of all. */
async function ambiguousLabels(
  external: ExternalLabels | undefined,
  search: SampleSearch,
  range: TimeRange,
  { findings }: Scope,
): Promise<Set<string>> {
  if (external === undefined) {
    findings.warnings.add(
      'The server does not show its configuration. If it is a Prometheus, its external labels are imported too; remove one with --label=NAME=.',
    );
  }
  const labels = Object.entries(external ?? {});
  const pairs = labels.map(([name, value]) => `${name}=${JSON.stringify(value)}`);
  if (pairs.length > 0) findings.notes.add(`Removing the server's external labels: ${pairs.join(', ')}.`);
  const ambiguous = new Set<string>();
  for (const [name, value] of labels)
    if (await search.has([Matcher.create(MatchType.Equal, name, value)], range)) ambiguous.add(name);
  return ambiguous;
}

async function warnOfVmranges(
  server: SourceServer,
  range: TimeRange,
  warnings: Set<string>,
  signal: AbortSignal,
): Promise<void> {
  try {
    const selector = [Matcher.create(MatchType.NotEqual, 'vmrange', '')];
    const { names } = await new LabelApi(server, signal, [selector]).list(range);
    if (names.length === 0) return;
    const more = names.length > namedMetricsMax ? ` and ${names.length - namedMetricsMax} more` : '';
    warnings.add(
      `These histograms have vmrange labels instead of le, so histogram_quantile() does not work on them: ${names.slice(0, namedMetricsMax).join(', ')}${more}.`,
    );
  } catch (error) {
    // This search reads the series of the whole history, so it can hit a limit that the import itself stays below.
    if (!(error instanceof SourceError) || error.kind !== 'limit') throw error;
    warnings.add(
      `Failed to list the histograms with vmrange labels, on which histogram_quantile() does not work. They are still imported. ${error.message}`,
    );
  }
}

/**
 * The samples per millisecond of each group, from the newest five minutes that have any. This also shows the downloader
 * which metrics are large, before it asks for a whole period of them. A short range needs neither.
 */
async function survey(
  periods: DownloadedPeriods,
  range: TimeRange,
  progress: ProgressSink,
): Promise<Float64Array> {
  const rates = new Float64Array(groupCount);
  if (range.maxMs - range.minMs <= 2 * surveyMs) return rates;
  progress.begin('Reading a sample', 1);
  for (
    let ageMs = 0;
    range.maxMs - ageMs >= range.minMs;
    ageMs += Math.max(surveyMs, Math.floor(ageMs / 2))
  ) {
    const maxMs = range.maxMs - ageMs;
    const sample = { minMs: Math.max(range.minMs, maxMs - surveyMs + 1), maxMs };
    await periods.fetch(sample, undefined, (share) => progress.update(share));
    for (let group = 0; group < groupCount; group++) {
      for (const { timestamps } of periods.read(sample, group))
        rates[group] = (rates[group] as number) + timestamps.length / surveyMs;
    }
    if (rates.some((rate) => rate > 0)) break;
  }
  return rates;
}

/** Newest first. Days that have not ended yet are divided as the cluster's blocks are, into two hours. */
function planPeriods(
  range: TimeRange,
  rates: Float64Array,
  { cluster }: Scope,
): (Pick<Part, 'name' | 'span' | 'samples'> & { range: TimeRange })[] {
  const within = (startMs: number, lengthMs: number): TimeRange => ({
    minMs: Math.max(range.minMs, startMs),
    maxMs: Math.min(range.maxMs, startMs + lengthMs - 1),
  });
  const firstDay = Math.floor(range.minMs / dayMs);
  const days = Array.from({ length: Math.floor(range.maxMs / dayMs) + 1 - firstDay }, (_, i) => ({
    number: firstDay + i,
    // No day may count as empty. Without an estimate, days count as too large to be joined.
    samples: rates.some((rate) => rate > 0) ? rates.map((rate) => rate * dayMs) : rates.map(() => Infinity),
  }));
  const rate = rates.reduce((sum, one) => sum + one);
  const periods = periodsOf(days, cluster).flatMap(({ name, span }) => {
    const { lengthMs } = spanAt(span.startMs, cluster.nowMs);
    if (lengthMs >= dayMs) return { name, span };
    return Array.from({ length: span.lengthMs / lengthMs }, (_, i) => {
      const startMs = span.startMs + span.lengthMs - (i + 1) * lengthMs;
      return {
        name: `${name} from ${new Date(startMs).toISOString().slice(11, 16)}`,
        span: { startMs, lengthMs },
      };
    });
  });
  return periods.flatMap(({ name, span }) => {
    const own = within(span.startMs, span.lengthMs);
    return own.minMs > own.maxMs
      ? []
      : { name, span, range: own, samples: rate * (own.maxMs + 1 - own.minMs) };
  });
}
