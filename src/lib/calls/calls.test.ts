import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { MatchType } from '../model/index.ts';
import { DeterministicScheduler, testWorld, VirtualClock } from '../runtime/testing/index.ts';
import {
  CallHandlers,
  type CallMessage,
  Calls,
  callThread,
  controlCall,
  localCall,
  workerCall,
} from './index.ts';
import { CallNetwork, threadOf } from './testing/index.ts';

const namesCall = workerCall<{ count: number }, string>('names');
const doubleCall = controlCall<number, number[] | undefined>('double');
const sizeCall = localCall<Set<string>, number>('size');

test('results are joined in order, and nodes that fail or lack the call are named', async () => {
  const network = new CallNetwork();
  const { calls } = network.add('old');
  const names = (id: string, length: number) => Array.from({ length }, (_, i) => `${id}${i}`);
  for (const id of 'ab') network.add(id).worker.handle(namesCall, ({ count }) => names(id, count));
  for (const count of [0, 1, 20_000]) {
    const { results, failures, warnings } = await calls.all(
      namesCall,
      { count },
      { nodes: ['a', 'old', 'down', 'b'] },
    );
    assert.deepEqual(results, [...names('a', count), ...names('b', count)]);
    assert.deepEqual([...failures.keys()].sort(), ['down', 'old']);
    assert.ok(warnings.includes('incomplete answer: node old did not answer (unknown call "names")'));
  }
});

test('a control thread returns one result, which may be a list or nothing', async () => {
  const { calls } = new CallNetwork().add('a');
  calls.handle(doubleCall, (n) => (n > 0 ? [n, n] : undefined));
  assert.deepEqual(await calls.node('a', doubleCall, 2), [2, 2]);
  assert.deepEqual((await calls.all(doubleCall, 2)).results, [[2, 2]]);
  assert.equal(await calls.node('a', doubleCall, 0), undefined);
  // @ts-expect-error The result has the wrong type.
  assert.throws(() => calls.handle(doubleCall, () => ['2']), /two handlers/);
  // @ts-expect-error The request has the wrong type.
  await calls.node('a', doubleCall, '2');
});

for (const node of ['a', 'b'])
  test(`the scope, the deadline and cancellation from node a reach a worker of node ${node}`, async () => {
    const network = new CallNetwork();
    const [a, b] = [network.add('a'), network.add('b')];
    const scope = [[{ type: MatchType.Equal, name: 'team', value: 'shop' }]];
    let seen: unknown[] = [];
    (node === 'a' ? a : b).worker.handle(namesCall, async (_, context) => {
      await once(context.signal, 'abort');
      seen = [context.scope, context.deadlineMs];
      throw context.signal.reason;
    });
    const abort = new AbortController();
    const running = a.calls.all(
      namesCall,
      { count: 1 },
      { nodes: [node], scope, deadlineMs: 777, signal: abort.signal },
    );
    abort.abort(new Error('gone'));
    await assert.rejects(running, /gone/);
    assert.deepEqual(seen, [scope, 777]);
  });

test("the deadline ends a call to the caller's own control thread", async () => {
  const clock = new VirtualClock();
  const { calls } = new CallNetwork(clock).add('a');
  calls.handle(doubleCall, () => new Promise(() => undefined));
  const running = calls.node('a', doubleCall, 1);
  clock.advance(5_000);
  await assert.rejects(running, /no response to double within 5000 ms/);
});

test('a local call is not served to other nodes, under any kind', async () => {
  const network = new CallNetwork();
  const [{ calls }, { worker }] = [network.add('a'), network.add('b')];
  worker.handle(sizeCall, ({ size }) => size);
  assert.equal(await callThread(threadOf(worker), sizeCall, new Set('xy')), 2);
  // @ts-expect-error The compiler refuses it too.
  await assert.rejects(calls.node('b', sizeCall, new Set()), { code: 'bad_request' });
  await assert.rejects(calls.node('b', workerCall('size'), {}), { code: 'unknown_call' });
});

test('with a handler on the control thread, workers that hang or restart hide nothing else', async () => {
  const scheduler = new DeterministicScheduler(1);
  const { clock } = scheduler;
  const { system } = testWorld({ scheduler });
  const hanging = system.spawn<CallMessage>(
    { kind: 'worker', create: () => ({ receive: () => undefined }) },
    'w',
  );
  const healthy = new CallHandlers(clock);
  healthy.handle(namesCall, () => ['healthy']);
  const workers = { running: [hanging, threadOf(healthy)], isComplete: false };
  const calls = new Calls({ nodeId: 'a', liveNodes: () => ['a'], send: () => assert.fail(), workers, clock });
  await assert.rejects(calls.here(namesCall, { count: 1 }), /starting/);
  calls.handleBeforeWorkers(namesCall, () => ['control'], ['silent']);
  assert.deepEqual(await scheduler.runUntilSettled(calls.here(namesCall, { count: 1 })), [
    'control',
    'silent',
    'healthy',
  ]);
});
