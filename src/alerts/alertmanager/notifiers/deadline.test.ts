/** Attempts that are in flight at a notification's deadline, over real sockets in virtual time. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import test, { type TestContext } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { VirtualClock } from '../../../lib/base/testing/virtual_clock.ts';
import { deadlineMs, testReceiver } from '../testing/receiver.ts';

async function begin(context: TestContext, hasPeer: boolean) {
  const responses: ServerResponse[] = [];
  const server = createServer((_, response) => void responses.push(response));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close().closeAllConnections());
  const settings = `webhook_configs: [{url: "http://127.0.0.1:${(server.address() as AddressInfo).port}/"}]`;
  const clock = new VirtualClock(0);
  const peer = hasPeer ? testReceiver(context, settings, '{}', undefined, clock) : undefined;
  const leader = testReceiver(context, settings, '{}', peer, clock);
  const outcome = leader.notify('webhook');
  const moveTo = (timeMs: number): void => clock.advance(timeMs - clock.monotonicMs());
  /** Runs the timers that are due until the receiver has this many requests, and returns the last one's response. */
  const request = async (count: number): Promise<ServerResponse> => {
    for (; responses.length < count; await nextTurn()) clock.advance(0);
    return responses[count - 1] as ServerResponse;
  };
  const refuse = async (response: ServerResponse): Promise<void> => {
    const count = leader.retried.length;
    response.writeHead(503).end();
    while (leader.retried.length === count) await nextTurn();
  };
  return { clock, responses, outcome, moveTo, request, refuse };
}

/** The first attempt is refused, and the second reaches the receiver 5 ms before the deadline. */
async function retryLate(context: TestContext, hasPeer = false) {
  const scene = await begin(context, hasPeer);
  await scene.refuse(await scene.request(1));
  scene.moveTo(deadlineMs - 5);
  return { ...scene, response: await scene.request(2) };
}

for (const sender of ['the leader', 'a peer'])
  test(`a retry by ${sender} that is accepted after the deadline counts as delivered`, async (context) => {
    const { clock, outcome, moveTo, response } = await retryLate(context, sender === 'a peer');
    moveTo(deadlineMs + 9_000);
    response.end();
    assert.equal(await outcome, undefined);
    assert.equal(clock.pending, 0);
  });

test('no attempt follows one that is refused after the deadline', async (context) => {
  const { outcome, moveTo, response, responses } = await retryLate(context, true);
  moveTo(deadlineMs + 5);
  response.writeHead(403).end();
  assert.equal((await outcome)?.reason, 'serverError');
  assert.equal(responses.length, 2);
});

test('a late retry without a response is cancelled after 10 s', async (context) => {
  const { outcome, moveTo } = await retryLate(context);
  moveTo(deadlineMs - 5 + 10_000);
  assert.equal((await outcome)?.reason, 'serverError');
});

test('an attempt that has had its 10 s is cancelled at the deadline', async (context) => {
  const { outcome, moveTo, request } = await begin(context, false);
  await request(1);
  moveTo(deadlineMs);
  assert.equal((await outcome)?.reason, 'contextDeadlineExceeded');
});

test('a late attempt continues when an overdue one fails beside it', async (context) => {
  const { outcome, moveTo, request, refuse } = await begin(context, true);
  const overdue = await request(1);
  moveTo(deadlineMs - 5);
  const late = await request(2);
  await refuse(overdue);
  moveTo(deadlineMs + 1_000);
  await nextTurn();
  moveTo(deadlineMs + 2_000);
  await nextTurn();
  late.end();
  assert.equal(await outcome, undefined);
});
