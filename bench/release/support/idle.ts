/** Three nodes with default settings and no work. */
import { setTimeout as sleep } from 'node:timers/promises';
import { BenchCluster } from '../../cluster/support/bench_cluster.ts';
import { cpuMsOf } from '../../peers/process.ts';
import type { Load } from './load.ts';

/** The usual period of a node's timers divides this, so the phases are alike. */
const phaseMs = 10_000;

export const idle: Load = {
  measures: { CPU: { unit: 'ms/s' }, memory: { unit: 'MB' } },
  // V8 returns the garbage of the start within this time.
  warmUpPhases: 3,
  isSimultaneous: true,
  async prepare() {
    return async ({ scope, ...place }) => {
      const starting = BenchCluster.start({ ...place, nodes: 3, copies: 2 });
      const cluster = scope.adopt(await starting, (started) => started.kill());
      const cpuMs = (): number => cluster.nodes.reduce((sum, node) => sum + cpuMsOf(node.pid), 0);
      return {
        async phase() {
          const beforeMs = cpuMs();
          await sleep(phaseMs);
          return { CPU: (cpuMs() - beforeMs) / (phaseMs / 1000), memory: cluster.residentBytes / 1e6 };
        },
        async work() {
          await cluster.settled();
          return 'every replica is in sync';
        },
      };
    };
  },
};
