/** A thread that reads from Prometheus and writes to the cluster. It is ended from outside, which also cancels its tasks. */
import { constants, getPriority, setPriority } from 'node:os';
import { parentPort, workerData } from 'node:worker_threads';
import { copiedAlertUpdates } from '../../../alerts/state/index.ts';
import { copyHistory, LostHistoryError, SourceServer } from '../../../bulk/migrate/index.ts';
import { systemClock as clock, errorText } from '../../../lib/base/index.ts';
import type { Labels } from '../../../lib/model/index.ts';
import { ClusterApi, type NodeConnection, TransferClient } from '../../../storage/transfer/index.ts';
import { Garbage } from './garbage.ts';
import type { CopyProgress, FromThread, Tasks, ThreadSettings, ToThread } from './messages.ts';
import { seamFilter } from './seam_filter.ts';
import { alertingRulesOf, familiesOf, intakeOf, sizeOf, surveyOf } from './server_state.ts';
import { skippedHistory } from './skipped_history.ts';

const apiDeadlineMs = 30_000;
/** Covers a quick restart of Prometheus, so that the period that is being read is not read again. */
const retryForMs = 20_000;

const settings: ThreadSettings = workerData;
const post = (message: FromThread): void => parentPort?.postMessage(message);

const transfers = new Map<number, (response: Awaited<ReturnType<NodeConnection['send']>>) => void>();
let lastTransfer = 0;
const connection: NodeConnection = {
  send: ({ body = new Uint8Array() }) =>
    new Promise((resolve) => {
      transfers.set(++lastTransfer, resolve);
      post({ type: 'transfer', id: lastTransfer, body });
    }),
  close: () => Promise.resolve(),
};

const servers = new Map<string, SourceServer>();

/** Samples are read one request at a time. The API has connections of its own, so that alerts never wait for samples. */
function serverAt(url: string, use: 'samples' | 'api'): SourceServer {
  const limits = use === 'samples' ? { requestsMax: 1, retryForMs } : { retryForMs: 0 };
  const server =
    servers.get(`${use} ${url}`) ??
    new SourceServer(url, settings.server, { clock, version: settings.version, ...limits });
  servers.set(`${use} ${url}`, server);
  return server;
}

const garbage = new Garbage(clock);

const tasks: Tasks = {
  async copy({ from, range, selectors, seam, verification, unscrapedUntilMs }, onProgress, memoryShare) {
    let last: CopyProgress = { completeFromMs: range.maxMs + 1, oldestMs: 0, share: 0 };
    const api = new ClusterApi([connection], {
      clock,
      onRetry: (retryReason) => onProgress({ ...last, retryReason }),
    });
    const [cluster, pushedMetrics, pushedJobs] = [
      await TransferClient.open(api),
      new Set<string>(),
      new Set<string>(),
    ];
    const onPushed = (labels: Labels): void => {
      if (!seam.scrapedJobs.has(labels.get('job'))) return;
      pushedMetrics.add(labels.metricName);
      pushedJobs.add(labels.get('job'));
    };
    const ranMs = 'url' in from ? clock.nowMs() : from.modifiedMs;
    const copied = copyHistory('url' in from ? { server: serverAt(from.url, 'samples') } : from, {
      api,
      range,
      selectors: selectors ?? [],
      isUnverified: verification === undefined,
      start: verification?.start,
      filterOf: (period, ups) => seamFilter(cluster, { ...seam, memoryShare, onPushed }, period, ups),
      memoryShare,
      temporaryDirectory: settings.temporaryDirectory,
      signal: new AbortController().signal,
      onProgress: ({ expired, ...progress }) => {
        last = { ...progress, skipped: skippedHistory(expired, ranMs, unscrapedUntilMs) };
        onProgress(last);
      },
    });
    const outcome = await copied.then(
      ({ damage, agreement }) => ({ damage, agreement }),
      (error: unknown) => {
        if (error instanceof LostHistoryError) return { damage: [], loss: error.message };
        throw error;
      },
    );
    return {
      pushedMetrics: [...pushedMetrics],
      pushedJobs: [...pushedJobs],
      ...outcome,
    };
  },
  survey: (url) => surveyOf(serverAt(url, 'api'), AbortSignal.timeout(apiDeadlineMs)),
  families: (url) => familiesOf(serverAt(url, 'api'), AbortSignal.timeout(apiDeadlineMs)),
  size: (url) => sizeOf(serverAt(url, 'api'), AbortSignal.timeout(apiDeadlineMs)),
  intake: (url) =>
    intakeOf(serverAt(url, 'api'), Math.floor(clock.nowMs()), AbortSignal.timeout(apiDeadlineMs)),
  async alerts({ urls, ...own }) {
    const signal = AbortSignal.timeout(apiDeadlineMs);
    const servers = await Promise.all(urls.map((url) => alertingRulesOf(serverAt(url, 'api'), signal)));
    return copiedAlertUpdates(servers, { ...own, nowMs: clock.nowMs() });
  },
};

// On Linux this affects the calling thread alone, so scrapes get the CPU first.
if (settings.isBulk && process.platform === 'linux')
  setPriority(Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL));

parentPort?.on('message', (message: ToThread) => {
  const { id } = message;
  if (message.type === 'transferred') {
    transfers.get(id)?.(message);
    transfers.delete(id);
    return;
  }
  const { name, request, memoryShare } = message;
  const onProgress = (progress: CopyProgress): void => post({ type: 'progress', id, progress });
  garbage.during(memoryShare, tasks[name](request as never, onProgress, memoryShare)).then(
    (result) => post({ type: 'done', id, result }),
    (error: unknown) => post({ type: 'failed', id, error: errorText(error) }),
  );
});
