/** What the recorded requests of a real Prometheus cost each node of a cluster that they saturate. */
import { execFileSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { recordingOf, repeated } from '../../../kubernetes/support/recording.ts';
import { replay, samplesIn, startReceivers } from '../../../kubernetes/support/replay.ts';
import type { PeerProcess } from '../../../peers/process.ts';
import { numberIn } from '../../../peers/variables.ts';
import { assertStored } from '../scattered_writes.ts';
import { type Case, countsOf, type NodeCost, type Setup } from './measure.ts';

/** Repetitions of the recording. The warm-up is long because each of twelve nodes compiles the write path for itself. */
const repetitions = { warmUp: 9, measured: 9 };
/** A fixed total would leave each node of a larger cluster less saturated. */
const connectionsPerNode = 10;

/**
 * Nodes that share cores preempt each other at every message, which empties the CPU's caches and keeps their batches small.
 * With long turns, each behaves more like a node with cores of its own.
 */
function scheduleInBatches(nodes: readonly PeerProcess[], directory: string): void {
  const program = join(directory, 'batch_scheduling');
  execFileSync('cc', ['-o', program, join(import.meta.dirname, 'batch_scheduling.c')]);
  const threads = nodes.flatMap(({ pid }) => readdirSync(`/proc/${pid}/task`));
  execFileSync(program, threads);
}

async function measure({ nodes, workers }: Setup): Promise<NodeCost[]> {
  const { warmUp, measured } = repeated(await recordingOf(numberIn('SCALE', 1, 0.01)), repetitions);
  await using scope = new AsyncDisposableStack();
  const directory = await mkdtemp(join(tmpdir(), 'torchring-bench-growth-'));
  scope.defer(() => rm(directory, { recursive: true, force: true }));
  const starting = startReceivers({ nodes, workers, isSpread: true }, { directory });
  const cluster = scope.adopt(await starting, (started) => started.kill());
  const read = () =>
    Promise.all(cluster.nodes.map(async (node) => ({ ...node.usage(), ...(await countsOf(node)) })));
  const connections = connectionsPerNode * nodes;
  scheduleInBatches(cluster.nodes, directory);
  await replay(cluster.nodes, warmUp, connections);
  const atStart = await read();
  await replay(cluster.nodes, measured, connections);
  const atEnd = await read();
  await assertStored(cluster.nodes, samplesIn(warmUp) + samplesIn(measured));
  return atEnd.map((after, index) => {
    const before = atStart[index] as typeof after;
    return {
      cpu: ((after.cpuSeconds - before.cpuSeconds) * 1e6) / samplesIn(measured),
      megabytes: after.residentBytes / 1e6,
      requests: (after.requests - before.requests) / measured.length,
      commits: (after.commits - before.commits) / measured.length,
    };
  });
}

export const writes: Case = {
  title: "A Prometheus' remote write",
  units: { cpu: 'µs/sample', megabytes: 'MB', requests: '/write', commits: '/write' },
  hasFixedRate: false,
  measure,
};
