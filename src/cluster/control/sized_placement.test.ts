/** Placement by size, as the leader runs it: the keeper, its schedule and the pure function together. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { seededRandom } from '../../lib/base/index.ts';
import { newReplicas, type ShardTable } from '../ring/shard_table.ts';
import { idleBytes, type SizeReport, sizesOf, sumOf } from '../ring/size_reports.ts';
import { fillMax } from '../ring/sizes.ts';
import {
  gib,
  machines,
  reportsOf,
  seriesBytes,
  type TestMachine,
  type TestShard,
} from '../testing/size_reports.ts';
import { ControlState } from './control_state.ts';
import { type ControlMember, withFacts } from './members.ts';
import { noRelief, pendingReliefIn, setPendingRelief } from './pending_relief.ts';
import { TableKeeper } from './table_keeper.ts';

const minuteTicks = 600;
/** A node may be full from here on, given the changes that its reports omit. */
const fullMin = 0.965;
const equal = (count: number, series: number, bytes = series): TestShard[] =>
  Array(count).fill({ series, bytes });

/** Every transfer is done by the next tick, and is checked against the receiver's room. */
class World {
  readonly keeper: TableKeeper;
  table!: ShardTable;
  members: readonly ControlMember[] = [];
  nodes: readonly TestMachine[];
  sizes: readonly TestShard[];
  unreported: readonly string[] = [];
  readonly #reports = new Map<string, SizeReport>();

  /** Bootstraps without data, which arrives with the first `run`. */
  constructor(nodes: readonly TestMachine[], sizes: readonly TestShard[], copies = 2) {
    this.keeper = new TableKeeper({ shards: sizes.length, copies, replaceTicks: 50 });
    this.nodes = nodes;
    this.sizes = equal(sizes.length, 0);
    this.run(20);
    this.sizes = sizes;
  }

  /** Returns the new replicas. */
  run(ticks = 11 * minuteTicks): ReturnType<typeof newReplicas> {
    const moves: ReturnType<typeof newReplicas> = [];
    const isUp = (id: string): boolean => this.nodes.some((node) => node.id === id);
    this.keeper.setAlive(this.nodes.map(({ id, zone }) => ({ id, zone, role: 'node' })));
    if (this.table !== undefined) this.#report();
    for (let tick = 0, tables = 0; tick < ticks; tick++) {
      const command = this.keeper.tick(this, []);
      if (command === undefined) continue;
      assert.ok(++tables < 20, 'the table keeps changing');
      const added = newReplicas(this.table ?? command.table, command.table);
      for (const [node, own] of Map.groupBy(added, ({ node }) => node))
        assert.ok(
          this.fullness(
            node,
            own.map(({ shard }) => shard),
          ) < 0.92,
          `${node} is overfilled`,
        );
      moves.push(...added);
      const shards = command.table.shards.map((entry) => ({
        ...entry,
        inSync: entry.replicas.filter(isUp),
        holders: [],
      }));
      this.table = { ...command.table, shards };
      this.members = withFacts(this.members, command.members);
      this.#report();
    }
    return moves;
  }

  #report(): void {
    for (const [id, report] of reportsOf(this.table, this.nodes, this.sizes))
      if (!this.unreported.includes(id)) this.#reports.set(id, report);
    this.keeper.setReports(new Map(this.#reports));
  }

  held(id: string, field: 'series' | 'bytes', more: readonly number[] = []): number {
    const own = this.sizes.filter(
      (_, shard) => this.table.shards[shard]?.replicas.includes(id) || more.includes(shard),
    );
    return sumOf(own, (size) => size[field]);
  }

  /** 1 where the node refuses series or samples. */
  fullness(id: string, more: readonly number[] = []): number {
    const { memory, disk } = this.nodes.find((node) => node.id === id) ?? assert.fail(`${id} is down`);
    return Math.max(
      (this.held(id, 'series', more) * seriesBytes) / (0.85 * memory - idleBytes),
      this.held(id, 'bytes', more) / disk,
    );
  }

  get fullest(): number {
    return Math.max(...this.nodes.map(({ id }) => this.fullness(id)));
  }

  get underReplicated(): number {
    return this.table.shards.filter(({ inSync }) => inSync.length < 2).length;
  }

  drain(id: string): void {
    this.members = this.members.map((member) =>
      member.id === id ? { ...member, status: 'draining' } : member,
    );
  }
}

/** Runs the check on settled clusters with random sizes, capacities and zones, which are between 10% and 80% full. */
async function forRandomWorlds(
  check: (world: World, between: (min: number, max: number) => number, copies: number) => void,
): Promise<void> {
  const run = (seed: number): void => {
    const random = seededRandom(seed);
    const between = (min: number, max: number): number => min + (max - min) * random.next();
    const zones = random.below(2) * (3 + random.below(2));
    const nodes = machines(4 + random.below(7)).map((node, i) => {
      const size = between(1, 4);
      return {
        ...node,
        zone: zones ? `z${i % zones}` : '',
        memory: size * 4 * gib,
        disk: size * between(70, 130) * gib,
      };
    });
    const copies = 1 + random.below(3);
    const weights = Array.from({ length: 64 << random.below(2) }, () => between(0.5, 2) ** 2);
    const share = (): number => between(0.1, 0.8) / copies / sumOf(weights, Number);
    const series = (share() * 0.8 * sumOf(nodes, ({ memory }) => memory)) / seriesBytes;
    const bytes = share() * sumOf(nodes, ({ disk }) => disk);
    const world = new World(
      nodes,
      weights.map((weight) => ({ series: weight * series, bytes: weight * bytes * between(0.8, 1.2) })),
      copies,
    );
    world.run();
    check(world, between, copies);
  };
  await fc.assert(fc.property(fc.noShrink(fc.noBias(fc.nat())), run), {
    numRuns: 20,
  });
}

test('placement converges, and then neither a new leader nor noise of 10% moves a replica', async () => {
  await forRandomWorlds((world, between) => {
    const { sizes, table } = world;
    const runWithNoise = (ticks: number): void => {
      const bias = between(-0.1, 0.1);
      const noise = (): number => 1 + Math.max(-0.1, Math.min(0.1, bias + between(-0.1, 0.1)));
      world.sizes = sizes.map(({ series, bytes }) => ({ series: series * noise(), bytes: bytes * noise() }));
      // A full node can always give data away, whatever has filled it.
      if (world.fullest < fullMin) assert.deepEqual(world.run(ticks), []);
    };
    world.keeper.reset();
    world.run(minuteTicks);
    assert.equal(world.table, table);
    for (let round = 0; round < 4; round++) runWithNoise(minuteTicks);
    world.keeper.reset();
    runWithNoise(minuteTicks);
  });
});

test('noise moves nothing off a nearly full node, not after a day either, but a full node gives data away', () => {
  const world = new World(machines(4), equal(128, 1_000, 1.22 * gib));
  const { sizes, table } = world;
  const grow = (factor: number): void => {
    world.sizes = sizes.map((size, shard) => ({
      ...size,
      bytes: size.bytes * (table.shards[shard]?.replicas.includes('n1') ? factor : 2 - factor),
    }));
  };
  grow(1.1);
  assert.deepEqual(world.run(), []);
  grow(1.18);
  assert.ok(world.fullest > 0.92);
  assert.deepEqual(world.run(25 * 60 * minuteTicks), []);
  world.keeper.reset();
  assert.deepEqual(world.run(), []);
  grow(1.25);
  world.run();
  assert.ok(world.fullest < fillMax);
});

test("a join moves little more than the new node's share, and fills no node further", async () => {
  await forRandomWorlds((world) => {
    const before = world.fullest;
    world.nodes = [...world.nodes, { ...(world.nodes[0] as TestMachine), id: 'new' }];
    const moved = sumOf(world.run(minuteTicks), ({ shard }) => world.sizes[shard]?.bytes ?? 0);
    const excess = moved / world.held('new', 'bytes');
    // A full node also gives to old nodes, since zones may keep it from giving to the new one.
    assert.ok(moved > 0 && (excess <= 1.15 || before >= fullMin), `${excess}`);
    const others = world.nodes.slice(0, -1).map(({ id }) => world.fullness(id));
    assert.ok(world.fullness('new') <= 1.15 * Math.max(...others));
    assert.ok(world.fullest <= before * 1.01);
  });
});

test('neither a drain nor a loss overfills a node, and a drain keeps every replica', async () => {
  await forRandomWorlds((world, _, copies) => {
    world.drain('n1');
    world.run(minuteTicks);
    assert.ok(world.table.shards.every(({ inSync }) => inSync.length === copies));
    if (copies > 1) world.nodes = world.nodes.slice(0, -1);
    world.run(minuteTicks);
  });
});

test('replicas that fit nowhere are not made, until a node with room joins', () => {
  const world = new World(machines(3), equal(32, 1_000, 3 * gib));
  world.run();
  world.nodes = world.nodes.slice(1);
  world.run();
  assert.ok(world.fullest <= fillMax);
  assert.equal(world.underReplicated, 8);
  world.nodes = [...world.nodes, ...machines(1, {}, 4)];
  world.run();
  assert.equal(world.underReplicated, 0);
});

test('a new node gets no replica before it has reported how small it is', () => {
  const world = new World(machines(3), equal(32, 1_000, 2 * gib));
  world.run();
  world.nodes = [...world.nodes, ...machines(1, { disk: 10 * gib }, 4)];
  world.unreported = ['n4'];
  assert.deepEqual(world.run(100), []);
  world.unreported = [];
  assert.equal(world.run(5).length, 2);
});

test('small and large nodes together hold nearly what their sum allows', () => {
  const nodes = [...machines(3, { memory: gib / 2 }), ...machines(3, { memory: 2 * gib }, 4)];
  const series = sumOf(nodes, ({ memory }) => 0.85 * memory - idleBytes) / seriesBytes / 64;
  assert.ok(new World(nodes, equal(32, 0.9 * series)).fullest < 1);
});

test('a node with much memory gets no more than its retention size holds', () => {
  const world = new World(machines(3, { retained: 50 * gib }), equal(32, 100_000, 2.2 * gib));
  world.run();
  world.nodes = [...world.nodes, ...machines(1, { retained: 50 * gib, memory: 16 * gib }, 4)];
  world.run();
  assert.equal(Math.round(world.held('n4', 'bytes') / gib), 35);
});

test('a drain that waits for room keeps its replicas through a restart', () => {
  const world = new World(machines(3), equal(32, 1_000, 3.5 * gib));
  const { nodes } = world;
  world.drain('n1');
  world.run(20);
  world.nodes = nodes.slice(1);
  world.run(20);
  world.nodes = nodes;
  world.run(20);
  assert.ok(world.table.shards.every(({ replicas }) => replicas.length === 2));
});

test('a replica goes elsewhere if its node runs out of room before the transfer', () => {
  const world = new World(machines(4), equal(8, 100_000));
  const {
    owner,
    replicas: [, receiver = ''],
  } = world.table.shards[0] ?? assert.fail();
  world.table = {
    ...world.table,
    shards: world.table.shards.map((entry, shard) => (shard === 0 ? { ...entry, inSync: [owner] } : entry)),
  };
  world.nodes = world.nodes.map((node) => (node.id === receiver ? { ...node, otherMemory: 3 * gib } : node));
  world.run(200);
  assert.equal(world.table.shards[0]?.replicas.includes(receiver), false);
});

const skewed = (scale: number): TestShard[] =>
  Array.from({ length: 32 }, (_, i) => ({ series: scale * (3_500 + 40_000 / (i + 1)), bytes: 1 }));

test('a cluster with room moves nothing for unequal shards, also in its first minutes', () => {
  const skew = (world: World): number =>
    world.fullest / (sumOf(world.nodes, ({ id }) => world.fullness(id)) / 6);
  const [young, older] = [1, 2].map(() => new World(machines(6), skewed(1))) as [World, World];
  assert.deepEqual(young.run(), []);
  older.keeper.reset();
  assert.deepEqual(older.run(), []);
  assert.ok(skew(older) > 1.2);
});

test('a few small targets leave the replicas of a growing cluster even in number', () => {
  for (let seed = 1; seed <= 50; seed++) {
    const random = seededRandom(seed);
    const targets = Array.from({ length: 5 }, () => random.below(32));
    const sizes = Array.from({ length: 32 }, (_, shard) => ({
      series: 1_700 * targets.filter((one) => one === shard).length,
      bytes: 1_000,
    }));
    const world = new World(machines(3), sizes);
    for (const count of [3, 4, 5]) {
      world.nodes = machines(count);
      world.run(100);
    }
    for (const { id } of world.nodes) {
      const held = world.table.shards.filter(({ replicas }) => replicas.includes(id)).length;
      assert.ok(held >= 9 && held <= 16, `seed ${seed}: ${id} has ${held} replicas`);
    }
  }
});

test('a new leader completes the balancing that a node which was down has held up', () => {
  const all = machines(5);
  const world = new World(all, equal(32, 1_000));
  world.run();
  const crowded = all[0]?.id ?? '';
  world.sizes = world.table.shards.map(({ replicas }) => ({
    series: replicas.includes(crowded) ? 20_000 : 1_000,
    bytes: 1_000,
  }));
  world.nodes = all.slice(0, 4);
  world.drain(all[3]?.id ?? '');
  world.run(30);
  const state = new ControlState();
  state.apply(setPendingRelief(world.keeper.pendingRelief));
  world.keeper.reset(pendingReliefIn(state));
  world.nodes = all;
  world.table = {
    ...world.table,
    shards: world.table.shards.map((entry) => ({ ...entry, inSync: entry.replicas })),
  };
  const before = world.fullest;
  world.run();
  assert.ok(world.fullest < 0.9 * before);
  assert.deepEqual(world.keeper.pendingRelief, noRelief);
});

test('memory that is over half full moves data only after a day, or if it is nearly full', () => {
  for (const fullness of [0.6, 0.8]) {
    const world = new World(machines(6), skewed(1));
    world.keeper.reset();
    world.run();
    world.sizes = skewed(fullness / world.fullest);
    if (fullness < 0.7) assert.deepEqual(world.run(12 * 60 * minuteTicks), []);
    world.run((fullness < 0.7 ? 13 * 60 : 1) * minuteTicks);
    assert.ok(world.fullest <= 0.9 * fullness);
  }
});

test('the busiest of twelve owners has at most a third of the targets or rule groups of the busiest of three', () => {
  for (const [items, field, each] of [
    [600, 'series', 1_000],
    [50, 'rulesPerMinute', 800],
  ] as const) {
    const random = seededRandom(1);
    const counts = Map.groupBy(Array(items).keys(), () => random.below(32));
    const sizes = equal(32, 0, 1).map((size, shard) => ({
      ...size,
      [field]: each * (counts.get(shard)?.length ?? 0),
    }));
    const busiest = (nodes: number): number => {
      const world = new World(machines(nodes), sizes);
      world.run(minuteTicks);
      const owned = Map.groupBy(sizes, (_, shard) => world.table.shards[shard]?.owner);
      return Math.max(...Array.from(owned.values(), (own) => sumOf(own, (size) => size[field] ?? 0)));
    };
    assert.ok(3 * busiest(12) <= busiest(3), `${field}: ${busiest(12)} and ${busiest(3)}`);
  }
});

test('in a lightly loaded cluster, each node owns within a fifth of the mean number of shards', () => {
  // The Compose demo: ten targets, and three rule groups that are evaluated every 5 s.
  const demo = [
    ...[900, 900, 900, 900, 900, 2_500, 300, 30, 20, 10].map((series) => ({ series, bytes: 1_000 * series })),
    ...[19, 15, 5].map((rules) => ({ series: rules, bytes: 1_000, rulesPerMinute: 12 * rules })),
  ];
  for (const shards of [32, 128]) {
    for (let seed = 1; seed <= 5; seed++) {
      const random = seededRandom(seed);
      const sizes = equal(shards, 0);
      for (const size of demo) sizes[random.below(shards)] = size;
      const world = new World(machines(3), sizes);
      for (const nodes of [3, 5]) {
        world.nodes = machines(nodes);
        world.run(2 * minuteTicks);
        const owned = world.nodes.map(
          ({ id }) => world.table.shards.filter(({ owner }) => owner === id).length,
        );
        const mean = shards / nodes;
        assert.ok(
          owned.every((count) => Math.abs(count - mean) <= mean / 5),
          `seed ${seed}: ${owned.join('/')}`,
        );
      }
    }
  }
});

test('nodes that join a cluster that is short of CPU get their share, also one after another', () => {
  const world = new World(machines(3), equal(32, 6_000));
  world.run();
  world.keeper.isShortOfCpu = true;
  for (const nodes of [4, 5, 6]) {
    world.nodes = machines(nodes);
    world.run(minuteTicks);
  }
  for (const { id } of world.nodes) {
    const owned = world.table.shards.filter(({ owner }) => owner === id).length;
    assert.ok(owned === 5 || owned === 6, `${id} owns ${owned} of 32 shards`);
  }
});

test('a node has about four partners, whether the cluster started large or grew', () => {
  for (const counts of [[12], [3, 6, 12], [3, 4, 5, 6, 7, 8, 9, 10, 11, 12]]) {
    const world = new World(machines(counts[0] ?? 0), equal(128, 1_000));
    for (const count of counts) {
      world.nodes = machines(count);
      world.run(20);
    }
    const pairs = new Set(world.table.shards.map(({ replicas }) => replicas.toSorted().join()));
    assert.ok((2 * pairs.size) / 12 <= 4.5, `${pairs.size} pairs after ${counts}`);
  }
});

test('a shard that no node has reported counts as the mean, and one that was split as half of its parent', () => {
  const { table, nodes, sizes } = new World(machines(3), equal(8, 1_000), 1);
  const reports = reportsOf(table, nodes.slice(1), sizes);
  const split = sizesOf(reports, { ...table, shards: [...table.shards, ...table.shards] }, [
    'n1',
    'n2',
    'n3',
  ]);
  for (let shard = 0; shard < 16; shard++) assert.equal(split.shard(shard).series, 500);
});
