/** `cluster/millions` at a size that all builds can run at once. Each phase is a rollout of a tenth, and then the dashboards' queries. */
import assert from 'node:assert/strict';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { BenchCluster } from '../../cluster/support/bench_cluster.ts';
import { Fleet } from '../../cluster/support/millions/fleet.ts';
import { lostScrapes, missedScrapes } from '../../cluster/support/millions/ledger.ts';
import type { Values } from '../../cluster/support/millions/pod_series.ts';
import { dashboardQueries } from '../../cluster/support/millions/queries.ts';
import { type Load, memoryUnderLoad } from './load.ts';

const intervalMs = 15_000;
const warmUpPhases = 3;
/**
 * The pods are published in parts, one in each interval. Nine new nodes that create all their series at once saturate two cores,
 * and then any of the builds misses scrapes before the first phase.
 */
const startParts = 4;

export const pods = (values: Values): Load => ({
  measures: { CPU: { unit: 's/min' }, 'CPU of the queries': { unit: 's' }, memory: memoryUnderLoad },
  warmUpPhases,
  isSimultaneous: true,
  async prepare(scale) {
    return async ({ scope, ...place }) => {
      await mkdir(place.directory);
      const serving = Fleet.start(200_000 * scale, intervalMs, values, join(place.directory, 'pods.json'));
      const fleet = scope.adopt(await serving, (started) => started.close());
      const options = {
        flags: ['--workers=1', '--query.cache-size=0'],
        config: JSON.stringify(fleet.configuration),
      };
      const starting = BenchCluster.start({ ...place, ...options, nodes: 3, copies: 2 });
      const cluster = scope.adopt(await starting, (started) => started.kill());
      const url = cluster.nodes[0]?.url ?? '';
      for (let part = 1; part <= startParts; part++) {
        fleet.publish(Math.ceil((fleet.pods.length * part) / startParts));
        await sleep(intervalMs);
      }
      // A rate needs two scrapes.
      await sleep(intervalMs);
      const fromMs = Date.now();
      return {
        async phase(index) {
          const startCpu = cluster.cpuSeconds;
          fleet.rollOut(index);
          await sleep(intervalMs);
          const scrapedCpu = cluster.cpuSeconds;
          for (const query of Object.values(dashboardQueries)) await query(url, fleet, Date.now());
          return {
            CPU: ((scrapedCpu - startCpu) * 60_000) / intervalMs,
            'CPU of the queries': cluster.cpuSeconds - scrapedCpu,
            memory: cluster.residentBytes / 1e6,
          };
        },
        async work() {
          const toMs = Date.now();
          await sleep(intervalMs / 3);
          assert.equal(missedScrapes(fleet, { fromMs, toMs }), 0, 'it missed scrapes');
          // The range begins earlier, because a sample's time is before its scrape's arrival.
          const lost = await lostScrapes(fleet, url, { fromMs: fromMs - 3_600_000, toMs });
          assert.equal(lost, 0, `it lost ${lost} scrapes`);
          return `all scrapes of ${fleet.allPods.length} pods are stored`;
        },
      };
    };
  },
});
