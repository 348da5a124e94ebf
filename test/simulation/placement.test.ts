/**
 * Placement rules change while nodes learn of them late, write and query. A pushed-down aggregation must never see a
 * series twice. Time, messages and stores are a model; the replicated state, the nodes' views of it and series
 * placement are the real code.
 */
import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { ControlState } from '../../src/cluster/control/control_state.ts';
import { factsOfId } from '../../src/cluster/control/members.ts';
import { singleEntry } from '../../src/cluster/ring/shard_table.ts';
import { Labels, type PlacementRule, StaleTableError } from '../../src/lib/model/index.ts';
import { VirtualClock } from '../../src/lib/runtime/testing/index.ts';
import { BatchSplitter } from '../../src/storage/ingest/batch_split.ts';
import { ClusterView } from '../../src/storage/shards/cluster_view.ts';

/** The last one has no shards, and writes and asks all the same. */
const nodeIds = ['a', 'b', 'c', 'd'];
const owners = 3;
const shardCount = 12;
const minuteMs = 60_000;
/** A store takes samples so far ahead of its clock. */
const aheadMsMax = 10 * minuteMs;
const keptMs = 60 * minuteMs;
/** The length of a block; blocks are dropped whole. */
const blockRangeMs = 24 * 60 * minuteMs;

const configurations: readonly (readonly PlacementRule[])[] = [
  [],
  [{ job: 'big', labels: ['path'] }],
  [{ job: 'big', labels: ['code', 'path'] }],
];
const series = Array.from({ length: 12 }, (_, i) =>
  Labels.fromRecord({ __name__: 'm', job: 'big', instance: 'i', path: `/${i}`, code: `${i % 2}` }),
);

interface Node {
  readonly id: string;
  readonly view: ClusterView;
  readonly splitter: BatchSplitter;
  rules: readonly PlacementRule[];
}

class World {
  readonly #state = new ControlState();
  readonly #nodes: readonly Node[];
  /** Times of samples, by shard and series. */
  readonly #stores = Array.from({ length: shardCount }, () => new Map<string, number[]>());
  #nowMs = 1_000 * minuteMs;
  /** Queries that were answered by aggregating where the data lies, while there was a history of rules. */
  pushed = 0;

  constructor() {
    const shards = Array.from({ length: shardCount }, (_, shard) => {
      return singleEntry(nodeIds[shard % owners] as string, 1);
    });
    this.#state.apply({ kind: 'setTable', table: { version: 1, shards }, members: nodeIds.map(factsOfId) });
    this.#nodes = nodeIds.map((id) => {
      const view = new ClusterView(id, shardCount, new VirtualClock());
      return { id, view, splitter: new BatchSplitter(), rules: [] };
    });
    for (const i of nodeIds.keys()) this.hear(i);
  }

  #node(index: number): Node {
    return this.#nodes[index % nodeIds.length] as Node;
  }

  #ownerOf(shard: number): Node {
    return this.#node(shard % owners);
  }

  pass(timeMs: number): void {
    this.#nowMs += timeMs;
    const oldestMs = this.#nowMs - keptMs - blockRangeMs;
    for (const store of this.#stores) {
      for (const [key, times] of store)
        store.set(
          key,
          times.filter((time) => time >= oldestMs),
        );
    }
    this.#state.apply({ kind: 'expire', nowMs: this.#nowMs });
  }

  hear(index: number): void {
    const { id, view } = this.#node(index);
    const { table } = this.#state;
    assert.ok(table !== undefined);
    view.update({ self: id, table, live: nodeIds });
  }

  /** Every node but one gets this configuration, and some of them say so at once. */
  configure(except: number, configuration: number): void {
    for (const [i, node] of this.#nodes.entries()) {
      if (i === except) continue;
      node.rules = configurations[configuration % configurations.length] ?? [];
      if (configuration < configurations.length) this.report(i);
    }
  }

  report(index: number): void {
    const { id, view, rules } = this.#node(index);
    const report = { nodeId: id, rules, since: view.placedSince, atMs: this.#nowMs, keptMs };
    this.#state.apply({ kind: 'reportPlacement', report });
  }

  /** All nodes come to know what there is to know, and say so. */
  calm(): void {
    for (const round of [0, 1]) {
      for (const i of nodeIds.keys()) this.hear(i);
      for (const i of nodeIds.keys()) this.report(i + round);
    }
  }

  write(index: number, aheadMs: number): void {
    const { view, splitter } = this.#node(index);
    const batch = {
      series,
      refs: Uint32Array.from(series.keys()),
      timestamps: new Float64Array(series.length).fill(this.#nowMs + aheadMs),
      values: new Float64Array(series.length),
    };
    for (const { shard, batch: part } of splitter.split(batch, view.table)) {
      if (view.placedSince > this.#ownerOf(shard).view.placedSince) continue;
      const store = this.#stores[shard] as Map<string, number[]>;
      for (const [at, ref] of part.refs.entries()) {
        const key = part.series.at(ref)?.key() ?? '';
        store.set(key, [...(store.get(key) ?? []), part.timestamps[at] as number]);
      }
    }
  }

  /** Counts the series with a sample of the last `backMs`, shard by shard, if the node thinks that it may. */
  ask(index: number, backMs: number): void {
    const { view } = this.#node(index);
    const fromMs = this.#nowMs - backMs;
    const jobs = view.table.placement?.jobs ?? [];
    if (jobs.some(({ mixedUntilMs }) => mixedUntilMs > 0 && fromMs <= mixedUntilMs)) return;
    const found: string[] = [];
    for (const [shard, store] of this.#stores.entries()) {
      try {
        this.#ownerOf(shard).view.checkFresh(view.table.version, [shard]);
      } catch (error) {
        assert.ok(error instanceof StaleTableError);
        return;
      }
      for (const [key, times] of store) if (times.some((time) => time >= fromMs)) found.push(key);
    }
    if (jobs.length > 0 && found.length > 0) this.pushed++;
    assert.equal(found.length, new Set(found).size, 'a series is counted twice');
  }
}

const node = fc.nat({ max: nodeIds.length - 1 });
const steps = fc.oneof(
  { weight: 2, arbitrary: fc.tuple(fc.constant('pass' as const), fc.constantFrom(1, 13, 40, 3_000), node) },
  { weight: 1, arbitrary: fc.tuple(fc.constant('configure' as const), node, fc.nat({ max: 5 })) },
  { weight: 5, arbitrary: fc.tuple(fc.constant('report' as const), node, node) },
  { weight: 1, arbitrary: fc.tuple(fc.constant('calm' as const), node, node) },
  { weight: 4, arbitrary: fc.tuple(fc.constant('hear' as const), node, node) },
  { weight: 5, arbitrary: fc.tuple(fc.constant('write' as const), node, fc.constantFrom(0, aheadMsMax)) },
  { weight: 5, arbitrary: fc.tuple(fc.constant('ask' as const), node, fc.constantFrom(1, 10, 60, 1_500)) },
);

test('no aggregation sees a series twice while placement rules change and nodes hear of it late', async () => {
  let pushed = 0;
  await fc.assert(
    fc.property(fc.array(steps, { minLength: 60, maxLength: 120 }), (all) => {
      const world = new World();
      for (const [what, first, second] of all) {
        if (what === 'pass') world.pass(first * minuteMs);
        else if (what === 'ask') world.ask(first, second * minuteMs);
        else if (what === 'calm') world.calm();
        else world[what](first, second);
      }
      pushed += world.pushed;
    }),
    { numRuns: 1_000 },
  );
  assert.ok(pushed > 100, `only ${pushed} aggregations where rules had changed`);
});
