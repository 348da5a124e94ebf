/** One node with a head of Kubernetes series restarts after a crash, and then cleanly. Each ends with the first complete result. */
import { cp, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { until } from '../../../src/lib/base/testing/until.ts';
import { BenchCluster, nodeIdOf } from '../../cluster/support/bench_cluster.ts';
import type { PeerProcess } from '../../peers/process.ts';
import { historyOf, numberOf } from './kubernetes.ts';
import type { Load } from './load.ts';

const samplesOfUp = 'sum(count_over_time(up[1h]))';

export const restart: Load = {
  measures: {
    'after a crash': { unit: 's' },
    'stop and start': { unit: 's' },
    'CPU of both starts': { unit: 's' },
  },
  warmUpPhases: 1,
  async prepare(scale) {
    const history = historyOf(scale, 30);
    return async ({ scope, ...place }) => {
      const starting = BenchCluster.start({ ...place, nodes: 1, copies: 1, flags: ['--workers=1'] });
      const cluster = scope.adopt(await starting, (started) => started.kill());
      const node = (): PeerProcess => cluster.nodes[0] as PeerProcess;
      const stored = (): Promise<number> => numberOf(node(), samplesOfUp, history.endMs);
      await history.load(node());
      const expected = await stored();
      await cluster.kill();
      // A clean stop writes a head snapshot, so each phase begins with a copy of what the crash has left.
      const [data, crashed] = [join(place.directory, nodeIdOf(0)), join(place.directory, 'crashed')];
      await cp(data, crashed, { recursive: true });
      /** Resolves with the CPU time that the start took. */
      const start = async (): Promise<number> => {
        await cluster.revive(0);
        await until('the samples are back', async () => (await stored()) === expected, { intervalMs: 20 });
        return cluster.cpuSeconds;
      };
      return {
        async phase() {
          await rm(data, { recursive: true });
          await cp(crashed, data, { recursive: true });
          const startMs = performance.now();
          const recoveryCpu = await start();
          const recoveredMs = performance.now();
          await cluster.stop();
          const cleanCpu = await start();
          const endMs = performance.now();
          await cluster.kill();
          return {
            'after a crash': (recoveredMs - startMs) / 1000,
            'stop and start': (endMs - recoveredMs) / 1000,
            'CPU of both starts': recoveryCpu + cleanCpu,
          };
        },
        work: async () => `${expected} scrapes are back`,
      };
    };
  },
};
