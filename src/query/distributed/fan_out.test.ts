import assert from 'node:assert/strict';
import test from 'node:test';
import { CodedError } from '../../lib/base/index.ts';
import type { Assignment, NodeSet, ShardsAt } from '../../lib/model/index.ts';
import { FanOut } from './fan_out.ts';
import { Gaps } from './missing.ts';
import type { Replicas } from './replicas.ts';
import { okResponse } from './response.ts';

/** Each shard with its complete replicas. The first one that is not silent responds, or else the first. */
class Copies implements Replicas {
  readonly #shards: readonly (readonly string[])[];
  readonly #dead: ReadonlySet<string>;
  readonly asked: string[] = [];

  constructor(shards: readonly (readonly string[])[], dead: readonly string[]) {
    this.#shards = shards;
    this.#dead = new Set(dead);
  }

  assignment(silent: NodeSet = new Set()): Assignment {
    const readers = this.#shards.map((nodes) => nodes.find((node) => !silent.has(node)) ?? nodes[0] ?? '');
    const byNode = Map.groupBy(readers.entries(), ([, node]) => node);
    const whole = [...byNode].map(([nodeId, of]) => ({ nodeId, shards: of.map(([shard]) => shard) }));
    return { tableVersion: 1, whole, scattered: [], missing: [] };
  }

  avoid({ nodeId, shards }: ShardsAt, silent: NodeSet): boolean {
    return shards.some((shard) => this.#shards[shard]?.some((node) => node !== nodeId && !silent.has(node)));
  }

  async execute({ nodeId, shards }: ShardsAt): Promise<Uint8Array[]> {
    this.asked.push(`${nodeId} ${shards}`);
    if (this.#dead.has(nodeId)) throw new CodedError('unavailable', 'gone');
    return [okResponse(Uint8Array.from(shards))];
  }

  async newerTable(): Promise<void> {}
}

async function ask(copies: Copies): Promise<{ shards: number[]; warnings: string[] }> {
  const gaps = new Gaps();
  const { signal } = new AbortController();
  const payloads = await new FanOut(copies, gaps).underOneTable(signal, [], (attempt) =>
    attempt.ask(attempt.assignment.whole, { kind: 'test', payload: () => new Uint8Array(0) }, signal),
  );
  return { shards: payloads.flatMap((payload) => [...payload]).sort(), warnings: gaps.warnings() };
}

test("a silent node's shards are read from other replicas, also when the next one is silent too", async () => {
  const copies = new Copies([['a', 'b', 'c'], ['c']], ['a', 'b']);
  assert.deepEqual(await ask(copies), { shards: [0, 1], warnings: [] });
  assert.deepEqual(copies.asked, ['a 0', 'c 1', 'b 0', 'c 1', 'c 0,1']);
});

test('only shards without another replica are missing, and a silent node is asked once', async () => {
  const copies = new Copies([['a', 'b'], ['a'], ['b']], ['a']);
  const { shards, warnings } = await ask(copies);
  assert.deepEqual(shards, [0, 2]);
  assert.deepEqual(warnings, [
    'incomplete answer: node a did not answer (unavailable); its data for shard 1 is missing',
  ]);
  assert.deepEqual(
    copies.asked.filter((text) => text.startsWith('a')),
    ['a 0,1'],
  );
});

test('a node without a quorum warns that others may have stored more', async () => {
  class Frozen extends Copies {
    override assignment(silent?: NodeSet): Assignment {
      return { ...super.assignment(silent), lacksQuorum: true };
    }
  }
  const { shards, warnings } = await ask(new Frozen([['a'], ['b']], ['b']));
  assert.deepEqual(shards, [0]);
  assert.deepEqual(warnings, [
    'incomplete answer: this node has no quorum; samples stored by other nodes may be missing, and their deletions not applied',
    'incomplete answer: node b did not answer (unavailable); its data for shard 1 is missing',
  ]);
  const near = {
    shardsOf: ({ shards }: ShardsAt) => shards,
    groups: () => [],
    open: () => assert.fail('it would not tell'),
  };
  const here = Object.assign(new Frozen([['a']], []), { near });
  assert.deepEqual(new FanOut(here, new Gaps()).parts({ selections: [[]], spanMs: 0 }), []);
});

test('shards that a nearby replica cannot read are read from the others', async () => {
  class Near extends Copies {
    override assignment(silent?: NodeSet, selections?: readonly unknown[]): Assignment {
      const { whole, ...rest } = super.assignment(silent);
      if (selections === undefined) return { ...rest, whole };
      return { ...rest, whole: [{ nodeId: 'b', shards: [0, 1] }], isNear: true };
    }

    override async execute(at: ShardsAt): Promise<Uint8Array[]> {
      const [response = new Uint8Array()] = await super.execute(at);
      const damaged = { shards: [1], kind: 'unreadable', reason: 'window_damaged' } as const;
      return [at.nodeId === 'b' ? okResponse(Uint8Array.of(0), damaged) : response];
    }
  }
  const copies = new Near(
    [
      ['a', 'b'],
      ['a', 'b'],
    ],
    [],
  );
  assert.deepEqual(await ask(copies), { shards: [0, 1], warnings: [] });
  assert.deepEqual(copies.asked, ['b 0,1', 'a 0,1']);
});

test('a doubt about a node does not hide that its data is missing', () => {
  const gaps = new Gaps();
  gaps.add({ nodeId: 'a', shards: [0] }, { kind: 'doubt', reason: 'has yet to apply a deletion' }, true);
  gaps.add({ nodeId: 'a', shards: [1] }, { kind: 'unreadable', reason: 'is down' }, false);
  assert.deepEqual(gaps.warnings(), [
    'incomplete answer: node a is down; its data for shards 0-1 is missing',
  ]);
});
