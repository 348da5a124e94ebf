/**
 * Three nodes with a quarter of a core each are saturated by remote write of 192,000 series, and three more join. The senders
 * keep writing to the first three. Needs root, for the CPU quotas. The run fails if the rate halves in any 10 s, if the join
 * takes over ten minutes, or if an acknowledged sample is missing.
 *
 * TORCHRING_BENCH_MINUTES is the time before the join. TORCHRING_BENCH_OUT names a directory for the nodes' logs, and the
 * time of each acknowledgement.
 */
import { copyFileSync, existsSync, mkdirSync, rmdirSync, writeFileSync } from 'node:fs';
import { join as joinPath } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { TestNode } from '../../test/harness/node.ts';
import { TestNodes } from '../../test/harness/nodes.ts';
import type { Figure } from '../figure.ts';
import { send } from '../peers/measure.ts';
import { bodies } from '../peers/requests.ts';
import { SmallTargets } from '../workload/small_targets.ts';
import { assertStored, senders } from './support/scattered_writes.ts';

const windowSeconds = 10;
const windowsBefore = Math.ceil((Number(process.env['TORCHRING_BENCH_MINUTES'] ?? 1) * 60) / windowSeconds);
/** The CPU time that a node may use in each cgroup period of 100,000 µs. */
const quotaMicros = 25_000;
const roundRequests = 96;
const retryMs = 100;
/** What docs/operate/grow.md promises. */
const limits = { fallPercent: 50, joinSeconds: 600 } as const;
/** A new owner's first writes are its most expensive ones, so the rate is watched for a while after the last change. */
const quietWindows = 2;

interface Accepted {
  samples: number;
  readonly atMs: number[];
}

/** A node reads its quota as it starts, and gets ownerships in proportion. Returns the directory of its new cgroup. */
function limitCpu({ pid }: TestNode): string {
  const isV1 = existsSync('/sys/fs/cgroup/cpu/cpu.cfs_quota_us');
  const group = `/sys/fs/cgroup/${isV1 ? 'cpu/' : ''}torchring-bench-${pid}`;
  mkdirSync(group);
  writeFileSync(`${group}/${isV1 ? 'cpu.cfs_quota_us' : 'cpu.max'}`, String(quotaMicros));
  writeFileSync(`${group}/cgroup.procs`, String(pid));
  return group;
}

/** Like the shards of a Prometheus, the senders retry, and keep the samples of each series in order. */
async function saturate(nodes: readonly TestNode[], accepted: Accepted, signal: AbortSignal) {
  const shape = { targets: 50 * roundRequests, seriesPerTarget: 40, intervalMs: 1_000 };
  const source = bodies(new SmallTargets({ ...shape, startMs: Date.now() - 1_800_000 }), Infinity);
  const lastRound: Promise<void>[] = [];
  let count = 0;
  const deliver = async (index: number): Promise<void> => {
    const { bytes, samples } = source.next().value;
    await lastRound[index % roundRequests];
    for (let attempt = 0; ; attempt++) {
      try {
        await send(`${nodes[(index + attempt) % nodes.length]?.url}/api/v1/write`, new Uint8Array(bytes));
        break;
      } catch (error) {
        if (nodes.some(({ exit }) => exit !== null)) throw error;
        await sleep(retryMs);
      }
    }
    accepted.samples += samples;
    accepted.atMs.push(Date.now());
  };
  const sender = async (): Promise<void> => {
    while (!signal.aborted) {
      const index = count++;
      lastRound[index % roundRequests] = deliver(index);
      await lastRound[index % roundRequests];
    }
  };
  await Promise.all(Array.from({ length: senders(24) }, sender));
}

/** The table's version if all nodes own shards and no transfer is pending. */
async function settledVersion(all: readonly TestNode[]): Promise<number | undefined> {
  const view = await all[0]?.view().catch(() => undefined);
  const owners = view?.members.filter(({ shards }) => shards > 0);
  return owners?.length === all.length && view?.movements.length === 0 ? view.version : undefined;
}

function keepLogs(all: readonly TestNode[], { atMs }: Accepted): void {
  const out = process.env['TORCHRING_BENCH_OUT'];
  if (out === undefined) return;
  mkdirSync(out, { recursive: true });
  for (const { id, data } of all) copyFileSync(`${data}.log`, joinPath(out, `${id}.log`));
  writeFileSync(joinPath(out, 'acknowledged.txt'), atMs.join('\n'));
}

export default async function* join(): AsyncGenerator<Figure> {
  const nodes = new TestNodes();
  const groups: string[] = [];
  const stop = new AbortController();
  const accepted: Accepted = { samples: 0, atMs: [] };
  const all: TestNode[] = [];
  const nextRate = async (): Promise<number> => {
    const before = accepted.samples;
    await sleep(windowSeconds * 1000);
    return (accepted.samples - before) / windowSeconds;
  };
  try {
    const first = await nodes.addCluster(3);
    all.push(...first);
    for (const node of first) {
      node.start();
      groups.push(limitCpu(node));
    }
    await first[0]?.replicated(3);
    const writing = saturate(first, accepted, stop.signal);
    writing.catch(() => undefined);
    await sleep((windowsBefore - 1) * windowSeconds * 1000);
    const before = await nextRate();
    yield { figure: 'before the join', value: before, unit: 'samples/s' };
    const flags = first.map(({ clusterAddress }) => `--cluster.join=${clusterAddress}`);
    for (const name of ['node-4', 'node-5', 'node-6']) {
      const node = await nodes.start({ name, flags });
      all.push(node);
      groups.push(limitCpu(node));
    }
    const unit = '% of the rate before';
    let lowest = Infinity;
    let settled: { readonly version: number | undefined; readonly window: number } | undefined;
    let joinSeconds = Infinity;
    for (let window = 1; window <= limits.joinSeconds / windowSeconds + quietWindows; window++) {
      // The status is read during the window, so that no time passes between two windows.
      const reading = settledVersion(all);
      const value = (100 * (await nextRate())) / before;
      lowest = Math.min(lowest, value);
      yield { figure: `until ${window * windowSeconds} s after the join`, value, unit };
      const version = await Promise.race([reading, undefined]);
      if (version === undefined) settled = undefined;
      else if (version !== settled?.version) settled = { version, window: window - 1 };
      if (settled === undefined || window - settled.window <= quietWindows) continue;
      joinSeconds = settled.window * windowSeconds;
      break;
    }
    yield {
      figure: `the fall in the worst ${windowSeconds} s`,
      value: 100 - lowest,
      unit,
      max: limits.fallPercent,
    };
    yield {
      figure: 'until the last shard has moved',
      value: joinSeconds,
      unit: 's',
      max: limits.joinSeconds,
    };
    stop.abort();
    await writing;
    await assertStored(first, accepted.samples);
  } finally {
    stop.abort();
    keepLogs(all, accepted);
    await nodes.close();
    for (const group of groups) rmdirSync(group);
  }
}
