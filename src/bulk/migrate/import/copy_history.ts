/** An import for a caller that keeps its own progress, such as a node that takes over from Prometheus. */
import type { TimeRange } from '../../../formats/prometheus_files/index.ts';
import { nextTurn, untilAborted } from '../../../lib/base/index.ts';
import type { SeriesColumns } from '../../../lib/model/index.ts';
import { type ClusterApi, TransferClient, type WriteCounts } from '../../../storage/transfer/index.ts';
import type { ProgressSink } from '../progress.ts';
import { type Expired, expiredOf } from './expired.ts';
import { Findings } from './findings.ts';
import { openPrometheus } from './prometheus_source.ts';
import { warningsOf } from './report.ts';
import { Scope } from './scope.ts';
import type { ExternalLabels } from './server/external_labels.ts';
import { openServer } from './server/server_source.ts';
import type { SourceServer } from './server/source_server.ts';
import { type Agreement, groupCount, type HistoryStart, type Part, type Source } from './source.ts';
import { spillBytesDefault } from './spill.ts';

export type HistoryOrigin = { readonly server: SourceServer } | { readonly directory: string };

export interface HistoryProgress {
  /** All samples from this time to the end of the range are on the disks of all in-sync replicas. */
  readonly completeFromMs: number;
  /** The source has no selected samples before this time. */
  readonly oldestMs: number;
  /** An estimate, from 0 to 1. */
  readonly share: number;
  /** Those that have been read and have passed the filter. */
  readonly samples: number;
  /** The history that is skipped. It lies before `oldestMs`. */
  readonly expired: Expired | undefined;
  /** A copy that resumes this one passes it on, so that it notices if the server has lost history since. */
  readonly start: HistoryStart | undefined;
  /** The first of the outcome's, as far as it is known. */
  readonly damage?: string | undefined;
}

export interface HistoryOptions {
  readonly api: ClusterApi;
  readonly range: TimeRange;
  /** A series must match one of them, if there are any. */
  readonly selectors?: readonly string[];
  /** The server's, if the caller knows them already. */
  readonly externalLabels?: ExternalLabels | undefined;
  /** Skips the comparison with the server's counts, for recent samples that will be read again. */
  readonly isUnverified?: boolean | undefined;
  readonly start?: HistoryStart | undefined;
  /**
   * Is called for each period, whose `up` series it may read first, without external labels. The function that it returns gets
   * all series, for each group of shards, and yields what is to be written. The columns of a series are valid until the next one is requested.
   */
  readonly filterOf?: (
    period: TimeRange,
    ups: Iterable<SeriesColumns>,
  ) => Promise<(series: AsyncIterable<SeriesColumns>) => AsyncIterable<SeriesColumns>>;
  /** An existing directory, for files that have no name once they are open. */
  readonly temporaryDirectory: string;
  /** From 0 to 1: the share of their usual size that the buffers get. */
  readonly memoryShare?: number;
  readonly signal: AbortSignal;
  readonly onProgress?: (progress: HistoryProgress) => void;
}

export interface HistoryOutcome {
  readonly counts: WriteCounts;
  readonly agreement: Pick<Agreement, 'counted' | 'received'>;
  readonly warnings: string[];
  /** The files, blocks or series that were skipped, each with the reason. */
  readonly damage: string[];
}

const silent: ProgressSink = { begin() {}, update() {} };
/** Reading is synchronous. After this many samples it lets the requests in flight advance. */
const samplesPerTurn = 100_000;
/** A series takes about as long as this many samples. */
const seriesCostSamples = 100;

/** Copies by remote read or from a Prometheus directory, newest period first. Rejects with a message for the user, LostHistoryError or the signal's reason. */
export async function copyHistory(origin: HistoryOrigin, options: HistoryOptions): Promise<HistoryOutcome> {
  const {
    api,
    range,
    selectors = [],
    externalLabels,
    isUnverified,
    start,
    temporaryDirectory,
    signal,
  } = options;
  const client = await untilAborted(TransferClient.open(api), signal);
  const budgetBytes = Math.ceil((options.memoryShare ?? 1) * spillBytesDefault);
  const findings = new Findings(() => {});
  const scope = new Scope(
    { selectors, range, labels: [], replicaLabels: [], normalizes: false },
    client,
    findings,
  );
  const source =
    'server' in origin
      ? await openServer(
          origin.server,
          {
            protocol: 'remote-read',
            externalLabels,
            isUnverified,
            start,
            signal,
            temporaryDirectory,
            budgetBytes,
          },
          scope,
          silent,
        )
      : openPrometheus(origin.directory, scope, silent, budgetBytes, temporaryDirectory);
  try {
    const copied = await copyParts(source, client, scope, options);
    return { ...copied, warnings: warningsOf(source, scope, client.info), damage: damageOf(findings) };
  } finally {
    source.close();
  }
}

const damageOf = ({ damage }: Findings): string[] =>
  [...damage].map(([where, reason]) => `${where}: ${reason}`);

function* upsOf(part: Part): Generator<SeriesColumns> {
  for (let group = 0; group < groupCount; group++)
    for (const series of part.read(group, true)) if (series.labels.metricName === 'up') yield series;
}

async function copyParts(
  { parts, start }: Source,
  client: TransferClient,
  scope: Scope,
  { api, range, filterOf, memoryShare = 1, signal, onProgress }: HistoryOptions,
): Promise<Pick<HistoryOutcome, 'counts' | 'agreement'>> {
  const [{ findings }, expired] = [scope, expiredOf(scope)];
  const writer = client.writer({ memoryShare });
  const weightOf = (part: Part): number => part.samples || 1;
  const total = parts.reduce((sum, part) => sum + weightOf(part), 0);
  const oldestMs = parts.length === 0 ? range.maxMs : findings.minMs;
  const state = { completeFromMs: range.maxMs + 1, oldestMs, share: 0, samples: 0, expired, start };
  const agreement = { counted: 0, received: 0 };
  let [done, read, sinceTurn] = [0, 0, 0];
  async function* paced(part: Part, group: number): AsyncGenerator<SeriesColumns> {
    for (const series of part.read(group)) {
      signal.throwIfAborted();
      read += series.timestamps.length;
      sinceTurn += series.timestamps.length + seriesCostSamples;
      yield series;
      if (sinceTurn < samplesPerTurn) continue;
      sinceTurn = 0;
      await nextTurn(api.clock);
      onProgress?.({ ...state, share: (done + Math.min(read, 0.99 * weightOf(part))) / total });
    }
  }
  onProgress?.({ ...state });
  for (const [i, part] of parts.entries()) {
    const { counted = 0, received = 0, difference } = (await part.fetch?.(() => {})) ?? {};
    agreement.counted += counted;
    agreement.received += received;
    const { startMs = 0, lengthMs = Infinity } = part.span ?? {};
    const period = {
      minMs: Math.max(findings.minMs, startMs),
      maxMs: Math.min(findings.maxMs, startMs + lengthMs - 1),
    };
    const filter = await filterOf?.(period, upsOf(part));
    for (let group = 0; group < groupCount; group++) {
      for await (const series of filter?.(paced(part, group)) ?? paced(part, group)) {
        state.samples += series.timestamps.length;
        await writer.add(series, part.span);
      }
    }
    await untilAborted(writer.flush(), signal);
    if (difference !== undefined) throw new Error(difference);
    [done, read] = [done + weightOf(part), 0];
    const next = parts[i + 1]?.span;
    if (next === undefined) continue;
    state.completeFromMs = Math.min(findings.maxMs + 1, next.startMs + next.lengthMs);
    onProgress?.({ ...state, share: done / total, damage: damageOf(findings)[0] });
  }
  onProgress?.({ ...state, completeFromMs: range.minMs, share: 1 });
  return { counts: await writer.flush(), agreement };
}
