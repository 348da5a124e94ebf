import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TestInbox } from '../../lib/runtime/testing/index.ts';
import type { WorkerMessage } from '../worker/messages.ts';
import { LocalWorkers } from './local_workers.ts';

test("a restarted worker gets the cluster's time at once", () => {
  const workers = new LocalWorkers({ shards: 2, stores: 2, workers: 1 });
  const [first, restarted] = [new TestInbox<WorkerMessage>('/a'), new TestInbox<WorkerMessage>('/b')];
  const clock = { type: 'clock', clusterOriginMs: 5, confirmedUpToMs: 9 } as const;
  workers.set(0, first);
  workers.tellClock(clock);
  workers.set(0, undefined);
  workers.set(0, restarted);
  assert.deepEqual([first.takeAll(), restarted.takeAll()], [[clock], [clock]]);
});
