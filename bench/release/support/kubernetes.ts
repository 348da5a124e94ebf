/** Three nodes that monitor a Kubernetes cluster: its scrapes and rules, and its dashboards. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { BenchCluster } from '../../cluster/support/bench_cluster.ts';
import { clusterTargets, type Target } from '../../kubernetes/support/cluster.ts';
import { serveTargets } from '../../kubernetes/support/exporters.ts';
import { historyBodies } from '../../kubernetes/support/history.ts';
import { readDashboardQueries, readRuleGroups } from '../../kubernetes/support/inputs.ts';
import { groupsOf, meanGroupSeconds } from '../../kubernetes/support/measure.ts';
import { withPlacement } from '../../kubernetes/support/programs.ts';
import { instant, sendAll } from '../../kubernetes/support/queries.ts';
import { deliver, startReceivers, untilPlaced } from '../../kubernetes/support/replay.ts';
import { intervalMs, tickOf } from '../../kubernetes/support/series.ts';
import type { PeerProcess } from '../../peers/process.ts';
import { ruleEvaluations } from '../../peers/side_by_side.ts';
import { pathsIn } from '../../peers/variables.ts';
import { type Load, memoryUnderLoad } from './load.ts';

/** 50 machines with 110,000 series. Two cores must carry every build's scrapes and rules at once. */
const clusterScale = 1 / 3;
const layout = { nodes: 3, workers: 1, isSpread: true };
/** One scrape of each target, and one evaluation of each rule. */
const roundMs = 15_000;

export interface History {
  readonly targets: readonly Target[];
  /** After its last sample. */
  readonly endMs: number;
  load(node: PeerProcess): Promise<void>;
}

/** The scrapes of the last so many minutes. */
export function historyOf(scale: number, minutes: number): History {
  const targets = clusterTargets({
    scale: scale * clusterScale,
    churn: 0,
    createdMs: Date.now() - 86_400_000,
  });
  const endTick = tickOf(Date.now());
  const bodies = [...historyBodies(targets, endTick - (minutes * 60_000) / intervalMs, endTick)];
  return {
    targets,
    endMs: endTick * intervalMs,
    async load(node) {
      for (const body of bodies) await deliver(node, body);
    },
  };
}

export async function numberOf({ url }: PeerProcess, expr: string, timeMs: number): Promise<number> {
  return Number((await instant(url, expr, timeMs))[0]?.value?.[1] ?? 0);
}

export function scrapesAndRules(): Load {
  const interval = `${roundMs}ms`;
  const groups = readRuleGroups(pathsIn('RULES')).map((group) => ({ ...group, interval }));
  const rules = groups.flatMap((group) => group.rules);
  // Each node needs about so many rounds until its CPU time stops falling.
  const warmUpPhases = 6;
  return {
    measures: { CPU: { unit: 's/min' }, 'a round of rules': { unit: 's' }, memory: memoryUnderLoad },
    warmUpPhases,
    isSimultaneous: true,
    async prepare(scale, shared) {
      // Enough to fill the five-minute ranges of most rules.
      const history = historyOf(scale, 10);
      const { scrapeConfigs } = shared.adopt(await serveTargets(history.targets), ({ close }) => close());
      return async ({ scope, ...place }) => {
        const cluster = scope.adopt(await startReceivers(layout, place), (started) => started.kill());
        const entry = cluster.nodes[0] as PeerProcess;
        await history.load(entry);
        const ruleFile = join(place.directory, 'rules.yml');
        await writeFile(ruleFile, JSON.stringify({ groups }));
        await cluster.configure(
          JSON.stringify({
            global: { scrape_interval: interval, scrape_timeout: interval },
            scrape_configs: withPlacement({ scrapeConfigs, ruleFile }),
            rule_files: [ruleFile],
          }),
        );
        const evaluations = (): Promise<number> =>
          ruleEvaluations({ urls: cluster.nodes.map(({ url }) => url) });
        let atStart = { timeMs: 0, evaluations: 0 };
        return {
          async phase(index) {
            if (index === warmUpPhases) atStart = { timeMs: Date.now(), evaluations: await evaluations() };
            const [startMs, startCpu] = [performance.now(), cluster.cpuSeconds];
            await sleep(roundMs);
            const CPU = ((cluster.cpuSeconds - startCpu) * 60_000) / (performance.now() - startMs);
            const groupSeconds = Object.values(meanGroupSeconds(await groupsOf(entry)));
            const roundSeconds = groupSeconds.reduce((sum, seconds) => sum + seconds, 0);
            return { CPU, 'a round of rules': roundSeconds, memory: cluster.residentBytes / 1e6 };
          },
          async work() {
            const nowMs = Date.now();
            const due = Math.floor((nowMs - atStart.timeMs) / roundMs);
            // The last round may still be running.
            const roundsMin = due - 1;
            const rounds = ((await evaluations()) - atStart.evaluations) / rules.length;
            assert.ok(rounds >= roundsMin, `it evaluated ${rounds.toFixed(1)} of ${due} rounds of rules`);
            const window = `[${nowMs - atStart.timeMs}ms]`;
            const scrapes = await numberOf(entry, `min(sum_over_time(up${window}))`, nowMs);
            assert.ok(scrapes >= roundsMin, `it scraped a target in ${scrapes} of ${due} rounds`);
            const scraped = await numberOf(entry, 'sum(scrape_samples_scraped)', nowMs);
            const names = rules.flatMap(({ record }) => record ?? []).join('|');
            const recorded = await numberOf(entry, `count({__name__=~"${names}"})`, nowMs);
            return `${scraped} series are scraped, and ${recorded} recorded`;
          },
        };
      };
    },
  };
}

/** Spreads kube-state-metrics, and writes the next six minutes of scrapes. Returns their end. */
async function spreadAfter({ targets, endMs }: History, cluster: BenchCluster): Promise<number> {
  await cluster.configure(JSON.stringify({ scrape_configs: withPlacement(undefined) }));
  await untilPlaced(cluster);
  const laterMs = endMs + 6 * 60_000;
  for (const body of historyBodies(targets, tickOf(endMs), tickOf(laterMs)))
    await deliver(cluster.nodes[0] as PeerProcess, body);
  return laterMs;
}

/** With `isSpreading`, the dashboards' hour has a change of placement, as in a new cluster. */
export function dashboards(isSpreading: boolean): Load {
  const queries = readDashboardQueries(pathsIn('DASHBOARDS'));
  return {
    measures: { CPU: { unit: 's' }, time: { unit: 's' }, memory: memoryUnderLoad },
    warmUpPhases: 2,
    async prepare(scale) {
      const history = historyOf(scale, 60);
      return async ({ scope, ...place }) => {
        const starting = startReceivers(
          { ...layout, isSpread: !isSpreading },
          { ...place, flags: ['--query.cache-size=0'] },
        );
        const cluster = scope.adopt(await starting, (started) => started.kill());
        const entry = cluster.nodes[0] as PeerProcess;
        await history.load(entry);
        const endMs = isSpreading ? await spreadAfter(history, cluster) : history.endMs;
        let bodies: string[] = [];
        return {
          async phase() {
            const [startMs, startCpu] = [performance.now(), cluster.cpuSeconds];
            bodies = (await sendAll(entry.url, queries, endMs)).map(({ body }) => body);
            const time = (performance.now() - startMs) / 1000;
            return { CPU: cluster.cpuSeconds - startCpu, time, memory: cluster.residentBytes / 1e6 };
          },
          async work() {
            const results = bodies.flatMap(
              (body) => JSON.parse(body).data.result as { values?: unknown[] }[],
            );
            const points = results.reduce((sum, { values }) => sum + (values?.length ?? 1), 0);
            assert.ok(points > 0, 'every result is empty');
            return `${results.length} series with ${points} points are returned`;
          },
        };
      };
    },
  };
}
