import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import type { DiscoveryDeps, Publish } from '../../collect/discovery/index.ts';
import { delay } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import type { Calls } from '../../lib/calls/index.ts';
import { Labels } from '../../lib/model/index.ts';
import { PeerLists } from './peer_lists.ts';
import { PeerTargets } from './peer_targets.ts';

async function pass(clock: VirtualClock, durationMs: number): Promise<void> {
  for (let ms = 0; ms < durationMs; ms += 50) {
    clock.advance(50);
    await setImmediate();
  }
}

/** Three nodes whose calls arrive at once, unless the receiver is in `silent`, or `onPage` delays a page of a list. */
function startNodes(
  clock: VirtualClock,
  silent: ReadonlySet<string>,
  onPage?: (to: string) => Promise<void>,
) {
  const ids = ['a', 'b', 'c'];
  const handlers = new Map<string, (request: unknown) => unknown>();
  return ids.map((nodeId) => {
    const calls = {
      handle: ({ name }, handler) => void handlers.set(`${nodeId} ${name}`, handler as never),
      node: async (to, { name, deadlineMs }, request) => {
        if (name === 'peerList') await onPage?.(nodeId);
        if (!silent.has(to)) return handlers.get(`${to} ${name}`)?.(request);
        return new Promise((_, reject) => clock.after(deadlineMs, () => reject(new Error('deadline'))));
      },
    } as Calls;
    const peers = new Map(ids.filter((id) => id !== nodeId).map((id) => [id, true]));
    const lists = new PeerLists({ calls, clock, random: undefined as never, peers: () => [] });
    const targets = new PeerTargets({ nodeId, calls, clock, lists, directory: '/', peers: () => peers });
    const published: string[] = [];
    let read: Publish = () => undefined;
    const file = {
      start: async (publish: Publish) => {
        read = publish;
      },
    };
    const section = { mechanism: 'file', files: ['t.json'] };
    void targets
      .wrap(() => file)(section, {} as DiscoveryDeps)
      ?.start(
        (groups) =>
          published.push(groups.flatMap((group) => group.targets.map(({ flat }) => flat[1])).join('')),
        new AbortController().signal,
      );
    const list = (names: Iterable<string>): void =>
      read(
        [...names].map((name) => ({
          source: name,
          labels: Labels.empty,
          targets: [Labels.fromRecord({ __address__: name })],
        })),
      );
    return { list, published };
  });
}

test('a change that the nodes read at nearly the same time is applied without their old lists', async () => {
  const clock = new VirtualClock();
  const nodes = startNodes(clock, new Set());
  for (const { list } of nodes) list('pq');
  await pass(clock, 2_000);
  for (const { list, published } of nodes) {
    published.length = 0;
    list('qr');
    await pass(clock, 100);
  }
  await pass(clock, 2_000);
  for (const { published } of nodes) assert.deepEqual(published, ['qr']);
});

test('a node that does not respond delays a change only until the deadline of the call', async () => {
  const [clock, silent] = [new VirtualClock(), new Set<string>()];
  const nodes = startNodes(clock, silent);
  for (const { list } of nodes) list('p');
  await pass(clock, 2_000);
  silent.add('c');
  nodes[0]?.list('pq');
  await pass(clock, 5_600);
  assert.equal(nodes[0]?.published.at(-1), 'pq');
});

test("a node stops fetching a peer's list once it has read the same list itself", async () => {
  const clock = new VirtualClock();
  const pages: string[] = [];
  const nodes = startNodes(clock, new Set(), (to) => delay(clock, 1_000).then(() => void pages.push(to)));
  for (const { list } of nodes) list('p');
  await pass(clock, 2_000);
  // Each of these fills a page.
  const long = [...'qrstuv'].map((name) => name.repeat(2 ** 18));
  nodes[0]?.list(long);
  await pass(clock, 600);
  nodes[1]?.list(long);
  await pass(clock, 20_000);
  const fetchedBy = (id: string): number => pages.filter((to) => to === id).length;
  assert.ok(fetchedBy('b') < long.length && fetchedBy('c') >= long.length, pages.join());
  assert.equal(nodes[1]?.published.at(-1), `${long.join('')}p`);
});
