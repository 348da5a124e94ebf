import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { RetentionMonitor } from './retention_monitor.ts';

test('a change of the members polls only peers that are new, restarted or have not reported', async () => {
  const started = new Map([
    ['b', 1],
    ['c', 1],
  ]);
  const polled: string[] = [];
  let failing = 'c';
  const clock = new VirtualClock();
  const deps = {
    cluster: {
      nodeId: 'a',
      shards: { table: () => undefined },
      members: { get: (id: string) => ({ meta: { startedAtMs: started.get(id) } }) },
    },
    workers: { running: [] },
    clock,
    peers: () => [...started.keys()],
    read: async (id: string) => {
      polled.push(id);
      if (id === failing) throw new Error('a worker of this node is starting');
      return [];
    },
  };
  const monitor = new RetentionMonitor(deps as unknown as ConstructorParameters<typeof RetentionMonitor>[0]);
  const polledBy = async (run: () => void): Promise<string> => {
    run();
    await turn();
    return polled.splice(0).join('');
  };
  const afterChange = (): Promise<string> => polledBy(() => monitor.followMembers());
  assert.equal(await polledBy(() => monitor.start()), 'abc');
  failing = '';
  assert.equal(await afterChange(), 'ac');
  assert.equal(await afterChange(), 'a');
  started.set('b', 2).set('d', 1);
  assert.equal(await afterChange(), 'abd');
  assert.equal(await polledBy(() => clock.advance(10_000)), 'abcd');
});
