/** A sender that does not wait for each response relies on the order in which a node admits its requests. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { pushedBody } from '../../../../../src/formats/remote/testing/pushed_bodies.ts';
import { VirtualCluster } from '../../simulator/cluster.ts';

const never = new AbortController().signal;
const series = Array.from({ length: 16 }, (_, i) => ({ __name__: 'm', job: 'j', instance: `${i}` }));

const nowMs = ({ world }: VirtualCluster) => Math.floor(world.clock.nowMs());

const write = (cluster: VirtualCluster, timeMs: number) =>
  cluster.node('node-1').receive((remote) => remote.write(pushedBody(1, series, timeMs), 1, never, {}));

/** One request every `everyMs` until `change` has ended, none of which waits for another. Resolves with their errors. */
async function refusalsDuring(cluster: VirtualCluster, everyMs: number, change: () => Promise<unknown>) {
  const writes = [];
  let isOver = false;
  await write(cluster, nowMs(cluster) - 1);
  const changed = change().finally(() => {
    isOver = true;
  });
  for (; !isOver; await cluster.pause(everyMs)) writes.push(write(cluster, nowMs(cluster)));
  await changed;
  const refusals = (await Promise.all(writes)).flatMap(({ message }) => message ?? []);
  const stored = Number(
    (await cluster.node('node-1').query('sum(count_over_time(m[5m]))', nowMs(cluster)))?.[0]?.values[0]?.[1],
  );
  return { refusals, missing: (writes.length + 1) * series.length - stored };
}

const changes = {
  'shards move to a new node': {
    // A move takes a few messages of up to 5 ms each.
    everyMs: 3,
    before: async (cluster: VirtualCluster) => {
      await cluster.add('node').start();
      await cluster.until('it has a replica', () =>
        cluster.table.shards.some(({ inSync }) => inSync.includes('node-4')),
      );
    },
    change: (cluster: VirtualCluster) =>
      cluster.until(
        'it owns two shards',
        () => cluster.table.shards.filter(({ owner }) => owner === 'node-4').length >= 2,
      ),
  },
  'an owner is killed': {
    everyMs: 50,
    before: () => undefined,
    change: async (cluster: VirtualCluster) => {
      cluster.node('node-3').kill();
      await cluster.until('its shards have moved', () =>
        cluster.table.shards.every(({ owner }) => owner !== 'node-3'),
      );
    },
  },
};

for (const [name, { everyMs, before, change }] of Object.entries(changes))
  test(`requests that do not wait for each other lose no sample while ${name}`, () => {
    const pace = { lateMs: 5, diskMs: 1, copyMs: 0 };
    const cluster = new VirtualCluster({ seed: 1, nodes: 3, copies: 2, shards: 8, pace });
    const script = async () => {
      await cluster.start();
      await cluster.pause(5_000);
      await before(cluster);
      const outcome = await refusalsDuring(cluster, everyMs, () =>
        change(cluster).then(() => cluster.pause(300)),
      );
      assert.deepEqual(outcome, { refusals: [], missing: 0 });
      const late = await write(cluster, nowMs(cluster) - 60_000);
      assert.deepEqual([late.status, late.samplesWritten], [400, 0]);
      assert.deepEqual(cluster.faults, []);
    };
    return cluster.world.runUntil(script());
  });
