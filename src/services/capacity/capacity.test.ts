import assert from 'node:assert/strict';
import { test } from 'node:test';
import { emptyTable, Scenario, type SizeReport } from '../../cluster/index.ts';
import {
  gib,
  machines,
  reportsOf,
  type TestMachine,
  type TestShard,
} from '../../cluster/testing/size_reports.ts';
import { atOnce, seededRandom } from '../../lib/base/index.ts';
import * as assessment from './assessment.ts';
import { forecastBlocks, secondsUntilFull } from './disk_forecast.ts';
import { pinnedCores } from './pinned_work.ts';
import { afterwardsText, capacityProblems, verdictTexts } from './texts.ts';

const assess = (scenario: Scenario) => atOnce(assessment.assess(scenario));
const zoneLoss = (scenario: Scenario) => atOnce(assessment.zoneLoss(scenario));
const dayMs = 86_400_000;
const shards = (size: TestShard): TestShard[] => Array(24).fill(size);

function scenarioOf(
  nodes: readonly TestMachine[],
  sizes: readonly TestShard[],
  change = (report: SizeReport) => report,
): Scenario {
  const empty = {
    table: emptyTable(sizes.length),
    nodes,
    copies: 2,
    reports: reportsOf(undefined, nodes, sizes),
  };
  const { table } = atOnce(new Scenario(empty).placed()).facts;
  const reports = new Map(Array.from(reportsOf(table, nodes, sizes), ([id, report]) => [id, change(report)]));
  return new Scenario({ ...empty, table, reports });
}

const textOf = (scenario: Scenario): string =>
  JSON.stringify(verdictTexts(scenario, assess(scenario), zoneLoss(scenario), []));

test('the verdict changes where the promised number of series has been added', () => {
  const withSeries = (series: number) =>
    assess(scenarioOf(machines(3), shards({ series: series / 24, bytes: series })));
  const { series, moreSeriesWithHeadroom, scarcest } = withSeries(1_200_000);
  assert.equal(scarcest.resource, 'memory');
  const outcomes = [0.95, 1.05].map((share) => withSeries(series + share * moreSeriesWithHeadroom));
  assert.deepEqual(
    outcomes.map(({ nodeLoss, nodesNeeded }) => [nodeLoss.outcome, nodesNeeded]),
    [
      ['rebuilt', 3],
      ['no_room', 4],
    ],
  );
});

test('a loss cannot be borne if any of three nodes lacks the room for its part', () => {
  for (const crowded of ['n1', 'n2', 'n3']) {
    const nodes = machines(3).map((node) => ({ ...node, otherMemory: node.id === crowded ? 2.1 * gib : 0 }));
    const { nodeLoss } = assess(scenarioOf(nodes, shards({ series: 50_000, bytes: 1 })));
    assert.equal(nodeLoss.outcome, 'no_room', crowded);
  }
});

test('a few unequal nodes are said to bear a loss only if they bear that of each', () => {
  const random = seededRandom(1);
  const outcomes = new Set<string>();
  for (let run = 0; run < 300; run++) {
    const nodes = machines(3 + (run % 3)).map((node) => ({ ...node, otherMemory: 3 * gib * random.next() }));
    const sizes = Array.from({ length: 6 }, () => ({
      series: Math.round(400_000 * random.next()),
      bytes: 1,
    }));
    const scenario = scenarioOf(nodes, sizes);
    const { outcome } = assess(scenario).nodeLoss;
    outcomes.add(outcome);
    for (const { id } of outcome === 'rebuilt' ? nodes : [])
      assert.deepEqual(
        atOnce(scenario.withNodes([], [id]).placed()).missingReplicas,
        [],
        `run ${run}, ${id}`,
      );
  }
  assert.ok(outcomes.has('rebuilt') && outcomes.has('no_room'));
});

test('a change of the members says whether enough nodes are left', () => {
  const now = scenarioOf(machines(4), shards({ series: 10, bytes: 10 }));
  const without = (...ids: string[]): string =>
    afterwardsText(now.withNodes([], ids), assess(now).nodesNeeded);
  assert.match(without('n1'), /has 3 nodes, and needs 3$/);
  assert.match(without('n1', 'n2'), /has 2 nodes, but needs 3/);
  assert.match(without('n1', 'n2', 'n3'), /has 1 node, too few for 2 replicas/);
});

test('a lone node needs no other for its load, but cannot be lost', () => {
  assert.match(
    textOf(scenarioOf(machines(1), shards({ series: 10, bytes: 10 }))),
    /has 1 node and needs 1.*n1 is lost, some data has no other replica.*too little history/,
  );
});

test('a cluster may bear the loss of a node, but not that of a zone', () => {
  const nodes = machines(6).map((node, i) => ({ ...node, zone: `z${i % 3}` }));
  const scenario = scenarioOf(nodes, shards({ series: 10, bytes: 7.5 * gib }));
  assert.deepEqual([assess(scenario).nodeLoss.outcome, zoneLoss(scenario)?.outcome], ['rebuilt', 'no_room']);
});

test('the forecast of the disks counts towards the nodes needed, unless a retention size bounds it', () => {
  const sizes = shards({ series: 10, bytes: gib, laterBytes: 10 * gib });
  assert.match(textOf(scenarioOf(machines(3), sizes)), /Add 4 nodes, or more disk space.*will take 160%/);
  const bounded = scenarioOf(machines(3), sizes, (report) => ({
    ...report,
    disk: { ...report.disk, retained: 80 * gib },
  }));
  assert.equal(assess(bounded).nodesNeeded, 3);
});

test("the time until a node's disk is full follows from the same forecast", () => {
  const days = (laterBytes: number | undefined, keptMs = Infinity): number | null => {
    const sizes = shards({ series: 10, bytes: gib, ...(laterBytes && { laterBytes }) });
    const { reports } = scenarioOf(machines(2), sizes);
    const seconds = secondsUntilFull(reports[0] as SizeReport, reports, keptMs);
    return seconds && Math.round(seconds / 86_400);
  };
  // 76 GiB are free, and 24 shards grow by 9.5 GiB each: a third of the period is left.
  assert.deepEqual([days(10.5 * gib), days(10.5 * gib, 6 * dayMs)], [10, 2]);
  assert.deepEqual([days(4 * gib), days(undefined)], [null, null]);
});

test('a cluster in which one node refuses work for lack of memory needs a node', () => {
  const full = scenarioOf(machines(3), shards({ series: 10, bytes: gib }), (report) => ({
    ...report,
    memory: { ...report.memory, isFull: report.host.id === 'n2' },
  }));
  assert.match(textOf(full), /Add 1 node, or more memory.*no room to spare.*lack of memory: n2/);
});

test('a node whose writes all enter at one worker is full when that worker is', () => {
  const withEntryMs = (entryMs: readonly number[]): string =>
    textOf(
      scenarioOf(machines(3), shards({ series: 10, bytes: 10 }), (report) => ({
        ...report,
        host: { ...report.host, cores: 8 },
        cpu: { limit: 5, used: 1.8, pinned: pinnedCores([9_000, 0, 0, 0], entryMs, 60_000) },
      })),
    );
  assert.match(withEntryMs([57_000, 0, 0, 0]), /Add 3 nodes.*uses 96% .*one address: n1, n2, n3/);
  const even = withEntryMs([21_000, 12_000, 13_000, 11_000]);
  assert.match(even, /No more nodes.*uses 36% /);
  assert.doesNotMatch(even, /one address/);
});

test('nodes on one machine count its memory and its disk once', () => {
  const shared = scenarioOf(machines(3), shards({ series: 10, bytes: 1.5 * gib }), (report) => ({
    ...report,
    host: { ...report.host, id: 'host' },
    disk: { ...report.disk, id: 'disk', free: 28 * gib },
  }));
  const { capacity } = shared.sizes.node('n1');
  assert.equal(capacity.disk, (100 * gib) / 3);
  assert.ok(capacity.memory < (4 * gib) / 3);
  // The new replicas arrive before the old ones are deleted, and together stay below 85%.
  assert.equal(atOnce(shared.withNodes(['a', 'b', 'c'], []).settled()).moves.length, 8);
});

test('the retention size of one node makes no room for the others on its disk', () => {
  const shared = scenarioOf(machines(4), shards({ series: 10, bytes: gib }), (report) => ({
    ...report,
    disk: { ...report.disk, id: 'disk', free: 15 * gib, retained: report.host.id === 'n1' ? gib : 0 },
  }));
  const { sizes } = shared;
  assert.notEqual(sizes.node('n1').diskId, sizes.node('n2').diskId);
  assert.equal(sizes.node('n2').diskId, sizes.node('n3').diskId);
});

test('a shard that fits no node is named, with the remedy', () => {
  const scenario = scenarioOf(
    machines(3),
    shards({ series: 10, bytes: 10 }).with(7, { series: 10, bytes: 90 * gib }),
  );
  const rest = scenario.withNodes([], [scenario.facts.table.shards[7]?.owner ?? '']);
  const [problem] = capacityProblems(rest, assess(rest), atOnce(rest.placed()).missingReplicas);
  assert.match(
    problem?.message ?? '',
    /No node has the disk space .* large enough for shard 7: run "torchring cluster split"/,
  );
});

test('blocks grow at the rate of the last day until they expire or move to the bucket', () => {
  const nowMs = 100 * dayMs;
  const blockMs = dayMs / 12;
  const forecast = (count: number, keptDays: number, isActive = true): number => {
    const blocks = Array.from({ length: count }, (_, i) => ({
      minTimeMs: nowMs - (i + 1) * blockMs,
      maxTimeMs: nowMs - i * blockMs,
      bytes: 10,
    }));
    return Math.round(forecastBlocks(blocks, { nowMs, keptMs: keptDays * dayMs, isActive }) ?? Number.NaN);
  };
  assert.deepEqual(
    [forecast(1, 10), forecast(2, 10), forecast(120, 10), forecast(120, Infinity), forecast(120, 10, false)],
    [Number.NaN, 1_260, 1_260, 4_800, 0],
  );
});
