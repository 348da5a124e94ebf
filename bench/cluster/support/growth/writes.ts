/** What the recorded requests of a real Prometheus cost each node of a cluster that they saturate. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { looped, recordingOf } from '../../../kubernetes/support/recording.ts';
import { replay, samplesIn, startReceivers } from '../../../kubernetes/support/replay.ts';
import { numberIn } from '../../../peers/variables.ts';
import { assertStored } from '../scattered_writes.ts';
import { type Case, countsOf, type NodeCost, type Setup } from './measure.ts';

/** Repetitions of the recording. The warm-up is long because each of twelve nodes compiles the write path for itself. */
const repetitions = { warmUp: 3, measured: 2 };

async function measure({ nodes, workers }: Setup): Promise<NodeCost[]> {
  const recording = await recordingOf(numberIn('SCALE', 1, 0.01));
  const { length } = recording.requests;
  const count = (repetitions.warmUp + repetitions.measured) * length;
  const requestAt = looped(recording, count);
  const all = Array.from({ length: count }, (_, index) => requestAt(index));
  const measured = all.slice(repetitions.warmUp * length);
  await using scope = new AsyncDisposableStack();
  const directory = await mkdtemp(join(tmpdir(), 'torchring-bench-growth-'));
  scope.defer(() => rm(directory, { recursive: true, force: true }));
  const starting = startReceivers({ nodes, workers, isSpread: true }, { directory });
  const cluster = scope.adopt(await starting, (started) => started.kill());
  const read = () =>
    Promise.all(cluster.nodes.map(async (node) => ({ ...node.usage(), ...(await countsOf(node)) })));
  await replay(cluster.nodes, all.slice(0, -measured.length));
  const atStart = await read();
  await replay(cluster.nodes, measured);
  const atEnd = await read();
  await assertStored(cluster.nodes, samplesIn(all));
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
