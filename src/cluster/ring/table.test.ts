import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { preferenceOrder } from './preference.ts';
import { dataNodes, emptyTable, type ShardEntry, type ShardTable } from './shard_table.ts';
import { type Availability, computeTable, type RingMember } from './table.ts';

const shards = 128;
const loadMax = (slots: number, members: number): number => Math.ceil((slots * 11) / (members * 10));
const names = (count: number): string[] => Array.from({ length: count }, (_, i) => `node-${i + 1}`);

/**
 * `count` members, spread over `zones` zones in turn (0: no zones). All are present, unless `availabilities` says
 * otherwise.
 */
function ring(
  count: number,
  { zones = 0, ...availabilities }: { zones?: number; [id: string]: unknown } = {},
): RingMember[] {
  return names(count).map((id, i) => ({
    id,
    zone: zones === 0 ? '' : `zone-${i % zones}`,
    availability: (availabilities[id] as Availability | undefined) ?? 'present',
  }));
}

/** All replicas have caught up. */
function caughtUp(table: ShardTable): ShardTable {
  return { ...table, shards: table.shards.map((entry) => ({ ...entry, inSync: entry.replicas })) };
}

/** Replicas catch up until nothing is left to do. */
function settled(table: ShardTable, members: readonly RingMember[], copies: number): ShardTable {
  for (let round = 0; round < 20; round++) {
    const next = computeTable(caughtUp(table), members, copies, { donors: members.map(({ id }) => id) });
    if (next.shards.every((entry, i) => sameSet(entry, table.shards[i]))) return next;
    table = next;
  }
  assert.fail('the table does not settle');
}
const sameSet = (a: ShardEntry, b: ShardEntry | undefined): boolean =>
  String(a.replicas) === String(b?.replicas) && String(a.inSync) === String(b?.inSync);

const bootstrapped = (members: readonly RingMember[], copies: number): ShardTable =>
  computeTable(emptyTable(shards), members, copies);

function loads(lists: readonly (readonly string[])[]): Map<string, number> {
  const counts = new Map<string, number>();
  for (const id of lists.flat()) counts.set(id, (counts.get(id) ?? 0) + 1);
  return counts;
}

function assertBalanced(table: ShardTable, members: readonly RingMember[], copies: number): void {
  const present = members.filter(({ availability }) => availability === 'present').map(({ id }) => id);
  const each = Math.min(copies, present.length);
  for (const { owner, replicas } of table.shards) {
    assert.equal(replicas.length, each);
    assert.equal(replicas[0], owner);
    assert.equal(new Set(replicas).size, each, 'no two replicas on one node');
  }
  const bounds = [
    [table.shards.map(({ owner }) => [owner]), loadMax(shards, present.length)],
    [table.shards.map(({ replicas }) => replicas), loadMax(shards * each, present.length)],
  ] as const;
  for (const [lists, max] of bounds) {
    for (const [id, load] of loads(lists)) {
      assert.ok(present.includes(id), `${id} is there`);
      assert.ok(load <= max, `${id} has ${load} of at most ${max}`);
    }
  }
}

/** The replicas that are in `after` but not in `before`. */
const gained = (before: ShardTable, after: ShardTable): string[] =>
  after.shards.flatMap(({ replicas }, i) =>
    replicas.filter((id) => before.shards[i]?.replicas.includes(id) !== true),
  );

test('while shards reach new nodes one at a time, few change owners at once, and few that end on an old node', () => {
  for (const count of [4, 6]) {
    let table = computeTable(emptyTable(32), ring(3), 2);
    const changes: number[] = [];
    for (let arrived = -1; changes.length === 0 || arrived >= 0;) {
      const shards = table.shards.map((entry, shard) =>
        shard === arrived ? { ...entry, inSync: [...new Set([...entry.inSync, ...entry.replicas])] } : entry,
      );
      table = computeTable({ ...table, shards }, ring(count), 2);
      changes.push(table.shards.filter(({ epoch }, shard) => epoch !== shards[shard]?.epoch).length);
      arrived = table.shards.findIndex(({ replicas, inSync }) => replicas.some((id) => !inSync.includes(id)));
    }
    const ownedByNewNodes = (32 * (count - 3)) / count;
    assert.equal(changes[0], 0, 'no owner changes before a shard has arrived');
    // A tenth of the shards.
    assert.ok(Math.max(...changes) <= 3, changes.join());
    // Each may take the place of a second change, where an owner has given its replica away.
    assert.ok(changes.reduce((a, b) => a + b) <= 2 * ownedByNewNodes, changes.join());
  }
});

test('a node that restarts during a join gets ownerships back before the join ends', () => {
  const joining = computeTable(computeTable(emptyTable(32), ring(3), 2), ring(4), 2);
  const down = computeTable(joining, ring(4, { 'node-1': 'expected' }), 2);
  const shards = down.shards.map((entry) =>
    entry.replicas.includes('node-1') ? { ...entry, inSync: [...entry.inSync, 'node-1'] } : entry,
  );
  const back = computeTable({ ...down, shards }, ring(4), 2);
  const owned = ({ shards }: ShardTable): number => shards.filter(({ owner }) => owner === 'node-1').length;
  assert.equal(owned(down), 0);
  // During a join, a member takes shards only if it owns less than half of the mean.
  assert.ok(owned(back) >= 32 / 4 / 2, `${owned(back)}`);
});

test('a preference order does not depend on the order of the members, and a joiner only inserts itself', () => {
  const orders = (members: string[]) => Array.from(Array(shards).keys(), preferenceOrder(members));
  const three = orders(names(3));
  assert.deepEqual(orders(names(3).reverse()), three);
  const four = orders(names(4));
  for (const [shard, order] of four.entries()) {
    assert.deepEqual(
      order.filter((member) => member !== 'node-4'),
      three[shard],
    );
  }
});

for (const copies of [1, 2, 3]) {
  test(`${copies} replicas: of 3 to 50 nodes, none has more than ceil(1.1 × the mean) replicas or owned shards`, () => {
    for (let count = 3; count <= 50; count++)
      assertBalanced(bootstrapped(ring(count), copies), ring(count), copies);
  });

  test(`${copies} replicas: a joining node moves between the ideal share, rounded down, and 1.3 × that share`, () => {
    for (let count = 2; count <= 50; count++) {
      const before = bootstrapped(ring(count - 1), copies);
      const after = computeTable(before, ring(count), copies);
      const movement = gained(before, after).length;
      const ideal = (shards * Math.min(copies, count)) / count;
      assert.ok(movement <= 1.3 * ideal, `${movement} moved on the join of ${count}, ideal ${ideal}`);
      assert.ok(
        movement >= Math.floor(ideal),
        `the joiner gets its share of ${count}: ${movement} of ${ideal}`,
      );
      assertBalanced(settled(after, ring(count), copies), ring(count), copies);
    }
  });
}

test('no node exceeds ceil(1.1 × the mean) with 1 to 50 nodes, whatever the earlier membership', async () => {
  const sets = fc.uniqueArray(fc.integer({ min: 1, max: 50 }), { minLength: 1, maxLength: 50 });
  const replicaCountOf = fc.integer({ min: 1, max: 3 });
  await fc.assert(
    fc.property(fc.array(sets, { minLength: 2, maxLength: 4 }), replicaCountOf, (history, copies) => {
      let table = emptyTable(shards);
      for (const there of history) {
        const members = ring(50).map((member, i) => ({
          ...member,
          availability: there.includes(i + 1) ? ('present' as const) : ('lost' as const),
        }));
        table = settled(computeTable(table, members, copies), members, copies);
        assertBalanced(table, members, copies);
      }
    }),
    { numRuns: 60 },
  );
});

test('no zone has two replicas of a shard where there are enough zones, also when a zone comes later', () => {
  for (const copies of [2, 3]) {
    for (let count = copies; count <= 30; count++) {
      const spread = ring(count, { zones: copies });
      const before = bootstrapped(ring(count, { zones: 1 }), copies);
      for (const table of [bootstrapped(spread, copies), settled(before, spread, copies)]) {
        for (const { replicas } of table.shards) {
          const zones = new Set(replicas.map((id) => spread.find((member) => member.id === id)?.zone));
          assert.equal(zones.size, copies, `${replicas} of ${count}`);
        }
      }
    }
  }
});

test('zones of equal size keep the balance; a small zone has exactly one replica of each shard', () => {
  for (const count of [6, 9, 30]) assertBalanced(bootstrapped(ring(count, { zones: 3 }), 3), ring(count), 3);
  const uneven = ring(5).map((member, i) => ({ ...member, zone: i === 0 ? 'small' : 'large' }));
  const counts = loads(bootstrapped(uneven, 2).shards.map(({ replicas }) => replicas));
  assert.equal(counts.get('node-1'), shards);
  for (const id of names(5).slice(1)) assert.ok((counts.get(id) ?? 0) <= loadMax(shards, 4));
});

/** The size of the smallest set of members that includes `first` and has every shard. */
function readersFrom(first: string, { shards }: ShardTable): number {
  const smallest = (readers: readonly string[]): number => {
    const open = shards.find(({ replicas }) => !replicas.some((id) => readers.includes(id)));
    return open === undefined
      ? readers.length
      : Math.min(...open.replicas.map((id) => smallest([...readers, id])));
  };
  return smallest([first]);
}

test('with n replicas, about an nth of the members together have every shard', () => {
  for (const copies of [2, 3]) {
    const histories = [[6], [12], [3, 6], [1, 6], [6, 12], [12, 6], [6, 5, 6], [3, 4, 5, 6, 7, 8]];
    for (const history of histories) {
      let table = emptyTable(shards);
      let count = 0;
      for (count of history) table = settled(computeTable(table, ring(count), copies), ring(count), copies);
      const readers = names(count).map((id) => readersFrom(id, table));
      const mean = readers.reduce((a, b) => a + b) / count;
      assert.ok(
        mean <= Math.ceil(count / copies) + 1,
        `${readers} of ${count} after ${history}, ${copies} copies`,
      );
    }
    const most = names(6).map((id) => readersFrom(id, bootstrapped(ring(6), copies)));
    assert.deepEqual(most, Array(6).fill(6 / copies));
  }
});

test('in a new cluster of three nodes, each replicates to one other', () => {
  const ways = bootstrapped(ring(3), 2).shards.map(
    ({ owner, replicas }) => `${owner} ${replicas.filter((id) => id !== owner)}`,
  );
  assert.equal(new Set(ways).size, 3);
});

test("with one replica only a dead node's shards move, at once, and it gets them back when it returns", () => {
  for (let count = 2; count <= 50; count++) {
    const before = bootstrapped(ring(count), 1);
    for (const availability of ['expected', 'lost']) {
      const without = computeTable(before, ring(count, { 'node-1': availability }), 1);
      for (const [shard, { owner, epoch, holders }] of without.shards.entries()) {
        const had = before.shards[shard];
        assert.notEqual(owner, 'node-1');
        assert.equal(epoch, had?.owner === 'node-1' ? 2 : 1);
        assert.deepEqual(holders, had?.owner === 'node-1' ? ['node-1'] : []);
        if (had?.owner !== 'node-1') assert.equal(owner, had?.owner);
      }
      const back = computeTable(without, ring(count), 1);
      assert.deepEqual(
        back.shards.map(({ owner }) => owner === 'node-1'),
        before.shards.map(({ owner }) => owner === 'node-1'),
      );
      assertBalanced(back, ring(count), 1);
    }
  }
});

test("with several replicas a dead node's shards fail over at once to one in sync, and no replica moves", () => {
  for (const copies of [2, 3]) {
    const before = bootstrapped(ring(5), copies);
    const without = computeTable(before, ring(5, { 'node-1': 'expected' }), copies);
    assert.equal(without.version, before.version + 1);
    assert.deepEqual(gained(before, without), []);
    for (const [shard, { owner, replicas, inSync, holders }] of without.shards.entries()) {
      const had = before.shards[shard];
      assert.deepEqual([...replicas].sort(), [...(had?.replicas ?? [])].sort());
      assert.deepEqual(
        inSync,
        had?.inSync.filter((id) => id !== 'node-1'),
      );
      assert.ok(inSync.includes(owner));
      assert.deepEqual(holders, []);
    }
    // Back, but not in sync yet: it owns nothing, and again nothing moves.
    const back = computeTable(without, ring(5), copies);
    assert.deepEqual(gained(before, back), []);
    assert.ok(back.shards.every(({ owner }) => owner !== 'node-1'));
    assertBalanced(settled(back, ring(5), copies), ring(5), copies);
  }
});

test('a rolling restart moves no replica, and every node ends up with its share of ownerships', () => {
  const before = bootstrapped(ring(7), 2);
  let table = before;
  for (const id of names(7)) {
    table = computeTable(table, ring(7, { [id]: 'expected' }), 2);
    table = settled(computeTable(table, ring(7), 2), ring(7), 2);
    assert.deepEqual(gained(before, table), []);
  }
  assertBalanced(table, ring(7), 2);
});

test('a lost node is replaced only in the shards that it replicated', () => {
  const before = bootstrapped(ring(6), 2);
  const without = ring(6, { 'node-1': 'lost' });
  const after = computeTable(before, without, 2);
  const replaced = before.shards.filter(({ replicas }) => replicas.includes('node-1')).length;
  assert.ok(gained(before, after).length <= replaced * 1.1);
  assertBalanced(settled(after, without, 2), without, 2);
});

test('with no in-sync replica left another node takes over at once, and the unreachable ones get pending handoffs', () => {
  const before = bootstrapped(ring(4), 2);
  const gone = before.shards[0]?.replicas.toSorted() ?? [];
  const away = ring(4, Object.fromEntries(gone.map((id) => [id, 'expected'])));
  const after = computeTable(before, away, 2);
  let taken = 0;
  for (const [shard, { owner, epoch, inSync, holders }] of after.shards.entries()) {
    const had = before.shards[shard];
    assert.ok(!gone.includes(owner));
    if (had?.inSync.some((id) => !gone.includes(id)) === true) {
      assert.deepEqual(holders, []);
      continue;
    }
    taken++;
    assert.equal(epoch, 2);
    assert.deepEqual(inSync, [owner]);
    assert.deepEqual([...holders].sort(), gone);
  }
  assert.ok(taken > 0);
});

test('nodes that start in any order keep their replicas, and temporary owners hand off to them', async () => {
  const starts = fc
    .record({ count: fc.integer({ min: 3, max: 9 }), copies: fc.integer({ min: 1, max: 3 }) })
    .chain(({ count, copies }) =>
      fc.record({
        copies: fc.constant(copies),
        zones: fc.constantFrom(0, 3),
        order: fc.shuffledSubarray(names(count), { minLength: count }),
        stopsInTurn: fc.boolean(),
      }),
    );
  await fc.assert(
    fc.property(starts, ({ copies, zones, order, stopsInTurn }) => {
      const without = (down: readonly string[]): RingMember[] =>
        ring(order.length, { zones, ...Object.fromEntries(down.map((id) => [id, 'expected'])) });
      const before = settled(bootstrapped(without([]), copies), without([]), copies);
      let table = stopsInTurn ? computeTable(before, without(order.slice(0, 1)), copies) : before;
      for (let up = 1; up <= order.length; up++) {
        const down = order.slice(up);
        const next = computeTable(table, without(down), copies);
        assertSound(table, next, without(down), copies);
        assertComesToRest(next, without(down), copies);
        for (const [shard, { owner, replicas }] of next.shards.entries()) {
          const former = before.shards[shard]?.replicas ?? [];
          const temporary = former.every((id) => down.includes(id)) ? [owner] : [];
          assert.deepEqual(replicas.toSorted(), [...former, ...temporary].sort());
        }
        table = next;
      }
    }),
    { numRuns: 60 },
  );
});

test('a temporary owner becomes a replica only in the place of a lost one', () => {
  const replicas = ['node-3', 'node-1', 'node-2'];
  const entry = { owner: 'node-3', epoch: 2, replicas, inSync: ['node-3'], holders: replicas.slice(1) };
  const members = ring(3, { 'node-1': 'lost', 'node-2': 'expected' });
  assert.deepEqual(computeTable({ version: 1, shards: [entry] }, members, 2).shards, [
    { ...entry, replicas: ['node-3', 'node-2'] },
  ]);
});

test('with several replicas, a leaving node stays in sync until its successors have caught up, and is then removed', () => {
  for (const copies of [2, 3]) {
    const before = bootstrapped(ring(5), copies);
    const leaving = ring(5, { 'node-1': 'leaving' });
    const first = computeTable(before, leaving, copies);
    for (const [shard, { replicas, inSync }] of first.shards.entries()) {
      assert.ok(!replicas.includes('node-1'));
      for (const id of before.shards[shard]?.inSync ?? []) assert.ok(inSync.includes(id), 'no copy less');
    }
    const last = settled(first, leaving, copies);
    assert.ok(last.shards.every((entry) => ![...entry.inSync, ...dataNodes(entry)].includes('node-1')));
    assertBalanced(last, leaving, copies);
  }
});

test('the last in-sync replica stays the owner while it is leaving', () => {
  const entry = {
    owner: 'node-1',
    epoch: 3,
    replicas: ['node-1', 'node-2'],
    inSync: ['node-1'],
    holders: [],
  };
  const members = ring(3, { 'node-1': 'leaving' });
  const first = computeTable({ version: 1, shards: [entry] }, members, 2).shards[0];
  assert.deepEqual(first, { ...entry, replicas: ['node-1', 'node-2', 'node-3'] });
  const second = computeTable(
    { version: 2, shards: [{ ...entry, ...first, inSync: ['node-1', 'node-2'] }] },
    members,
    2,
  ).shards[0];
  assert.deepEqual(second, {
    owner: 'node-2',
    epoch: 4,
    replicas: ['node-2', 'node-3'],
    inSync: ['node-1', 'node-2'],
    holders: [],
  });
});

test('with one replica, a leaving node gives up its shards at once, and has a pending handoff for each', () => {
  const before = bootstrapped(ring(4), 1);
  const after = computeTable(before, ring(4, { 'node-1': 'leaving' }), 1);
  for (const [shard, { replicas, inSync, holders }] of after.shards.entries()) {
    assert.ok(![...replicas, ...inSync].includes('node-1'));
    assert.equal(holders.includes('node-1'), before.shards[shard]?.owner === 'node-1');
  }
});

test('the pending handoffs of a node that is no longer a member are dropped', () => {
  const before = bootstrapped(ring(2), 1);
  const dead = computeTable(before, ring(2, { 'node-1': 'lost' }), 1);
  assert.ok(dead.shards.some(({ holders }) => holders.includes('node-1')));
  const forgotten = computeTable(dead, ring(2).slice(1), 1);
  assert.ok(forgotten.shards.every(({ holders }) => holders.length === 0));
  assert.equal(forgotten.version, dead.version + 1);
});

const availabilities = fc.constantFrom<Availability>(
  'present',
  'present',
  'present',
  'leaving',
  'expected',
  'lost',
);
const histories = fc.array(
  fc.record({
    members: fc.array(availabilities, { minLength: 2, maxLength: 12 }),
    /** Which replicas catch up before the next change: one bit per shard. */
    caughtUp: fc.bigInt({ min: 0n, max: (1n << 32n) - 1n }),
  }),
  { minLength: 1, maxLength: 6 },
);

test('after any changes, the table lists the nodes with the acknowledged writes, and stops changing', async () => {
  const settings = fc.record({
    shards: fc.integer({ min: 1, max: 32 }),
    copies: fc.integer({ min: 1, max: 3 }),
    zones: fc.integer({ min: 0, max: 3 }),
  });
  await fc.assert(
    fc.property(histories, settings, (history, { shards, copies, zones }) => {
      let table = emptyTable(shards);
      for (const { members: drawn, caughtUp: bits } of history) {
        // The first member is always present.
        const members = ring(12, { zones }).map((member, i) => ({
          ...member,
          availability: i === 0 ? 'present' : (drawn[i] ?? 'lost'),
        }));
        const next = computeTable(table, members, copies);
        assertSound(table, next, members, copies);
        assertComesToRest(next, members, copies);
        const entries = next.shards.map((entry, i) =>
          (bits >> BigInt(i)) & 1n
            ? { ...entry, inSync: entry.replicas.filter((id) => isThere(members, id)) }
            : entry,
        );
        table = { ...next, shards: entries };
      }
    }),
    { numRuns: 200 },
  );
});

/** With several replicas one move may make room for another. */
function assertComesToRest(table: ShardTable, members: readonly RingMember[], copies: number): void {
  for (let round = 0; round < (copies === 1 ? 1 : 4); round++) {
    const next = computeTable(table, members, copies);
    if (next === table) return;
    table = next;
  }
  assert.fail('the same members change the table again and again');
}

const isThere = (members: readonly RingMember[], id: string): boolean =>
  members.some(
    (member) => member.id === id && (member.availability === 'present' || member.availability === 'leaving'),
  );

function assertSound(
  before: ShardTable,
  after: ShardTable,
  members: readonly RingMember[],
  copies: number,
): void {
  const present = members.filter(({ availability }) => availability === 'present').length;
  for (const [shard, entry] of after.shards.entries()) {
    const had = before.shards[shard];
    const { owner, epoch, replicas, inSync, holders } = entry;
    const outlastsMove = owner === had?.owner && !replicas.includes(owner);
    if (outlastsMove)
      assert.ok(
        replicas.some((id) => !inSync.includes(id)),
        'the move has ended',
      );
    else assert.equal(replicas[0], owner);
    assert.ok(inSync.includes(owner));
    assert.ok(
      inSync.every((id) => isThere(members, id)),
      'who is away is not waited for',
    );
    assert.equal(new Set(replicas).size, replicas.length);
    assert.ok(replicas.length >= Math.min(copies, present) && replicas.length <= copies + 1);
    assert.ok(!holders.some((id) => inSync.includes(id)));
    assert.equal(epoch, (had?.epoch ?? 0) + (owner === had?.owner ? 0 : 1));
    // Either a node with all the data is still in sync, or all nodes that had it are still listed.
    const goesOn = had?.inSync.some((id) => inSync.includes(id)) === true;
    const needed = [...(goesOn ? [] : (had?.inSync ?? [])), ...(had?.holders ?? [])];
    for (const id of needed) assert.ok(inSync.includes(id) || holders.includes(id), `${id} is forgotten`);
  }
}

test('a stopping member stays in sync and owns only the shards that no other in-sync replica can take', () => {
  const stopping = (...ids: string[]): RingMember[] =>
    ring(4).map((member) => ({ ...member, isStopping: ids.includes(member.id) }));
  const before = bootstrapped(ring(4), 2);
  const after = computeTable(before, stopping('node-1'), 2);
  for (const [shard, { owner, inSync, holders }] of after.shards.entries()) {
    assert.notEqual(owner, 'node-1');
    assert.deepEqual([inSync.toSorted(), holders], [before.shards[shard]?.inSync.toSorted(), []]);
  }
  assert.equal(computeTable(before, stopping(...names(4)), 2), before);
  const single = bootstrapped(ring(4), 1);
  assert.equal(computeTable(single, stopping('node-1'), 1), single);
});
