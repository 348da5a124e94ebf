/**
 * The history of `history/year` on one node, first on its disk and then on a real S3 server that takes 30 ms longer for each
 * request. "Cold" is the first request to a new process with an empty cache, and "warm" the median of three more.
 *
 * It needs TORCHRING_SERVICES_UP, and takes TORCHRING_BENCH_SERIES, TORCHRING_BENCH_DAYS and TORCHRING_BENCH_DATA as `history/year` does.
 * A run on kept data skips the upload. TORCHRING_BENCH_ROWS chooses among `idle` and `queries`.
 */
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { systemClock } from '../../src/lib/base/index.ts';
import { until } from '../../src/lib/base/testing/until.ts';
import { type Bucket, DirectoryStore, openBucket } from '../../src/storage/objects/index.ts';
import { servicesUp } from '../../test/compatibility/peers/services.ts';
import { bucketStatus, emptyCache } from '../../test/e2e/bucket/bucket_cluster.ts';
import { FaultyS3 } from '../../test/e2e/bucket/faulty_s3.ts';
import type { Cleanup } from '../../test/harness/nodes.ts';
import type { Figure } from '../figure.ts';
import { whileRunning } from '../peers/alone.ts';
import { bytesBelow, cpuMsOf, type PeerProcess } from '../peers/process.ts';
import { hasRow } from '../peers/side_by_side.ts';
import { type TimedRequest, type Timing, timeOnce } from '../peers/timed_requests.ts';
import { median } from '../release/support/statistics.ts';
import { type Loaded, unlessKept, withHistory } from './support/loading.ts';
import { torchring, untilIdle } from './support/programs.ts';
import { checkRates, requestsOf } from './support/requests.ts';

interface Cost extends Timing {
  readonly requests: number;
  readonly bytes: number;
}

const requestDelayMs = 30;
const repeats = 3;
/** Longer than the minute at which a node looks for work. */
const idleMs = 65_000;
const uploadWait = { withinMs: 3_600_000, intervalMs: 1000 };
const [bucketUrl, prefix] = ['s3://torchring', 'bench'];
/** With a short delay, the listing that follows the upload is over before the node counts as idle. */
const bucketFlags = [`--storage.bucket.url=${bucketUrl}/${prefix}`, '--storage.bucket.delete-delay=5s'];

export default async function* bucket(): AsyncGenerator<Figure> {
  if (servicesUp === '') {
    process.stderr.write(
      'Skipped history/bucket: it needs an S3 server, and TORCHRING_SERVICES_UP is not set\n',
    );
    return;
  }
  yield* withHistory([torchring], async function* (loaded) {
    const cleanups: (() => unknown)[] = [];
    const context: Cleanup = { after: (cleanup) => void cleanups.push(cleanup as () => unknown) };
    try {
      const s3 = await FaultyS3.start(context);
      s3.delayMs = requestDelayMs;
      const kept = `${loaded.directory}-bucket`;
      const directory = join(kept, 'node');
      const remote = { ...loaded, directory, start: () => loaded.start(bucketFlags, directory) };
      const server = (await openBucket(bucketUrl, { endpoint: s3.directUrl }, systemClock)) as Bucket;
      context.after(() => server.close());
      const saved = new DirectoryStore(join(kept, 'objects'));
      const rows = await unlessKept(kept, async () => {
        await cp(loaded.directory, directory, { recursive: true });
        const figures = await upload(s3, remote);
        await copyObjects(server, saved);
        return figures;
      });
      if (rows === undefined) await copyObjects(saved, server);
      else yield* rows;
      if (hasRow('idle')) yield await idle(s3, remote);
      if (hasRow('queries')) yield* queries(s3, loaded, remote);
    } finally {
      for (const cleanup of cleanups) await cleanup();
    }
  });
}

/** The S3 server starts empty in each run. */
async function copyObjects(from: Bucket, to: Bucket): Promise<void> {
  for await (const { key } of from.list(prefix)) await to.put(key, (await from.get(key)) as Uint8Array);
}

async function upload(s3: FaultyS3, { start, directory }: Loaded): Promise<Figure[]> {
  const peerValue = (await bytesBelow(directory)) / 1e6;
  const rows = await whileRunning(start, async (node) => {
    const beganMs = performance.now();
    const isMoved = async () => {
      const status = await bucketStatus(node);
      return status.bucketBlocks > 0 && status.pendingBytes === 0 && status;
    };
    const { bucketBytes, bucketBlocks } = await until('the upload ends', isMoved, uploadWait);
    const seconds = (performance.now() - beganMs) / 1000;
    await sleep(idleMs);
    return [
      { figure: 'upload', value: seconds, unit: 's' },
      { figure: 'upload, requests', value: s3.requests.length, unit: 'requests' },
      { figure: 'upload, sent', value: s3.uploadedBytes / 1e6, unit: 'MB' },
      { figure: 'upload, read back', value: s3.downloadedBytes / 1e6, unit: 'MB' },
      { figure: 'blocks in the bucket', value: bucketBlocks, unit: 'blocks' },
      { figure: 'bytes in the bucket', value: bucketBytes / 1e6, unit: 'MB' },
    ];
  });
  const value = (await bytesBelow(directory)) / 1e6;
  return [
    ...rows,
    { figure: 'local disk, before any query', value, unit: 'MB', peer: 'without a bucket', peerValue },
  ];
}

async function idle(s3: FaultyS3, { start }: Loaded): Promise<Figure> {
  const before = s3.requests.length;
  await whileRunning(start, () => sleep(idleMs));
  return { figure: 'a start and an idle minute', value: s3.requests.length - before, unit: 'requests' };
}

async function* queries(s3: FaultyS3, local: Loaded, remote: Loaded): AsyncGenerator<Figure> {
  for (const [what, request] of Object.entries(requestsOf(local.history))) {
    const measure = ({ start, history, directory }: Loaded) => {
      emptyCache(directory);
      return whileRunning(start, async (node) => {
        await untilIdle(node);
        const costs: Cost[] = [];
        for (let run = 0; run <= repeats; run++) costs.push(await costOf(s3, node, request));
        if (what.startsWith('sum')) await checkRates(node, request, history);
        return { cold: costs.slice(0, 1), warm: costs.slice(1) };
      });
    };
    const [onDisk, inBucket] = [await measure(local), await measure(remote)];
    for (const cache of ['cold', 'warm'] as const) {
      const of = (field: keyof Cost, costs = inBucket) =>
        Math.round(median(costs[cache].map((cost) => cost[field])));
      const [figure, peer] = [`${what}, ${cache}`, 'local'];
      yield { figure, value: of('ms'), unit: 'ms', peer, peerValue: of('ms', onDisk) };
      yield {
        figure: `${figure}, CPU`,
        value: of('cpuMs'),
        unit: 'ms',
        peer,
        peerValue: of('cpuMs', onDisk),
      };
      yield { figure: `${figure}, requests`, value: of('requests'), unit: 'requests' };
      yield { figure: `${figure}, bytes`, value: of('bytes') / 1e6, unit: 'MB' };
    }
  }
}

async function costOf(s3: FaultyS3, { url, pid }: PeerProcess, request: TimedRequest): Promise<Cost> {
  const [requests, bytes] = [s3.requests.length, s3.downloadedBytes];
  // A result that lacks a block must fail the run.
  const complete = { ...request, parameters: { ...request.parameters, partial_response: 'false' } };
  const [timing] = await timeOnce([{ name: 'Torchring', url, cpuMs: () => cpuMsOf(pid) }], complete);
  return {
    ...(timing as Timing),
    requests: s3.requests.length - requests,
    bytes: s3.downloadedBytes - bytes,
  };
}
