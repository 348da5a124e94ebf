import assert from 'node:assert/strict';
import test from 'node:test';
import type { DiscoveryDeps, Publish, TargetGroup } from '../../collect/discovery/index.ts';
import { seededRandom } from '../../lib/base/index.ts';
import { CallNetwork } from '../../lib/calls/testing/index.ts';
import { Labels } from '../../lib/model/index.ts';
import { DeterministicScheduler } from '../../lib/runtime/testing/index.ts';
import { withLastTargets } from './last_targets.ts';
import { PeerLists } from './peer_lists.ts';

const group = (source: string, ...addresses: string[]): TargetGroup => ({
  source,
  labels: Labels.empty,
  targets: addresses.map((address) => Labels.fromRecord({ __address__: address })),
});
const unread = (source: string): TargetGroup => ({ ...group(source), isUnread: true });

class World {
  readonly scheduler = new DeterministicScheduler(3);
  readonly network = new CallNetwork(this.scheduler.clock);
  readonly ids = ['never-started'];

  /** `addresses` is undefined until the node has a list. */
  start(id: string, section: object = {}): { find: Publish; addresses?: string[]; stop: () => void } {
    const peers = (): string[] => this.ids.filter((other) => other !== id);
    const lists = new PeerLists({
      calls: this.network.add(id).calls,
      clock: this.scheduler.clock,
      random: seededRandom(1),
      peers,
    });
    const stop = new AbortController();
    const node: ReturnType<World['start']> = { find: () => undefined, stop: () => stop.abort() };
    const start = async (publish: Publish): Promise<void> => {
      node.find = publish;
    };
    const publish: Publish = (groups) => {
      node.addresses = groups.flatMap(({ targets }) => targets.map((labels) => labels.get('__address__')));
    };
    const create = withLastTargets(() => ({ start }), lists, 'scrape');
    void create({ mechanism: 'http', ...section }, {} as DiscoveryDeps)?.start(publish, stop.signal);
    this.ids.push(id);
    return node;
  }
}

test('the targets are passed from node to node until the source responds again', async () => {
  const world = new World();
  let node = world.start('n0');
  node.find([group('s', 'x:1', 'y:1')]);
  for (const id of ['n1', 'n2', 'n3']) {
    const next = world.start(id);
    await world.scheduler.runFor(6_000);
    node.stop();
    node = next;
    assert.deepEqual(node.addresses, ['x:1', 'y:1']);
  }
  node.find([]);
  await world.scheduler.runFor(60_000);
  assert.deepEqual(node.addresses, []);
});

test('a node takes nothing for another section, or once it has a result of its own', async () => {
  const world = new World();
  world.start('a').find([group('s', 'x:1')]);
  const [other, own] = [world.start('b', { url: 'http://other' }), world.start('c')];
  own.find([group('s', 'z:1')]);
  await world.scheduler.runFor(60_000);
  assert.deepEqual([other.addresses, own.addresses], [undefined, ['z:1']]);
});

test('a long list arrives whole, although it changes during the transfer', async () => {
  const world = new World();
  const addresses = Array.from({ length: 20_000 }, (_, i) => `host-${i}:9100`);
  const groups = addresses.map((address) => group(address, address));
  const a = world.start('a');
  const b = world.start('b');
  for (let ms = 0; ms < 20_000 && b.addresses === undefined; ms++) {
    a.find(ms % 2 === 0 ? groups : groups.toReversed());
    await world.scheduler.runFor(ms < 2 ? 120 : 1);
  }
  assert.deepEqual(b.addresses?.toSorted(), addresses.toSorted());
});

test("a source that cannot be read keeps this node's last groups, or gets those of a peer", async () => {
  const world = new World();
  const a = world.start('a');
  a.find([group('good', 'g:1'), group('/file:0', 'f:1'), group('/file:1', 'f:2'), group('gone', 'old:1')]);
  const b = world.start('b');
  b.find([group('good', 'g:2'), unread('/file')]);
  assert.deepEqual(b.addresses, ['g:2']);
  await world.scheduler.runFor(6_000);
  assert.deepEqual(b.addresses, ['g:2', 'f:1', 'f:2']);
  // The mechanism has moved to a node on which both fail.
  a.find([unread('good'), unread('/file')]);
  assert.deepEqual(a.addresses, ['g:1', 'f:1', 'f:2']);
  a.find([group('good'), group('/file:0', 'f:3')]);
  assert.deepEqual(a.addresses, ['f:3']);
});
