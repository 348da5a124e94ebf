import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Registry } from '@prometheus-io/client';
import { CodedError, delay, Problems, seededRandom, silentLogger, systemClock } from '../../base/index.ts';
import { reportFigure } from '../../base/testing/measure.ts';
import { VirtualClock } from '../../base/testing/virtual_clock.ts';
import type { ActorRef } from '../actor_ref.ts';
import { runtimeErrorCodes } from '../errors.ts';
import { connectThread } from '../remote/thread_link.ts';
import { ActorSystem } from '../system.ts';
import type { TestThreadData, TestThreadMessage } from '../testing/thread_entry.ts';
import { Probe } from './probe.ts';
import { ThreadGroup, type ThreadGroupOptions } from './thread_group.ts';

type Options = ThreadGroupOptions<TestThreadData>;

async function group(count: number, extra: Partial<Options> = {}) {
  const random = seededRandom(1);
  const system = new ActorSystem({ clock: systemClock, random, log: silentLogger, name: 'control' });
  const refs: ActorRef<TestThreadMessage>[] = [];
  const threads = new ThreadGroup<TestThreadData>({
    entry: new URL('../testing/thread_entry.ts', import.meta.url),
    count,
    data: () => ({}),
    clock: systemClock,
    random,
    log: silentLogger,
    backoffMinMs: 10,
    ...extra,
    onStarted: (index, link, restarts) => {
      refs[index] = connectThread(system, link, `worker-${index}`).remoteRef<TestThreadMessage>('/echo');
      extra.onStarted?.(index, link, restarts);
    },
  });
  const echo = (index: number, value: number): Promise<number> =>
    (refs[index] as ActorRef<TestThreadMessage>).ask<number>(
      (replyTo) => ({ type: 'echo', value, replyTo }),
      5000,
    );
  const stop = async (deadlineMs = 5000): Promise<boolean> => {
    const isInOrder = await threads.stop(deadlineMs);
    await system.shutdown(100);
    return isInOrder;
  };
  return { threads, stop, refs, echo };
}

test('workers start, answer and stop gracefully', async () => {
  const { threads, stop, echo } = await group(2);
  await threads.start();
  assert.deepEqual(await Promise.all([echo(0, 7), echo(1, 8)]), [7, 8]);
  const beganMs = systemClock.monotonicMs();
  assert.equal(await stop(), true);
  reportFigure('graceful stop of workers', systemClock.monotonicMs() - beganMs);
});

/** Blocks the worker for 5 s and measures by how much a timer of this thread was late meanwhile, at most. */
async function latenessWhileBlocked(ref: ActorRef<TestThreadMessage>): Promise<number> {
  let blocked = true;
  const done = ref.ask<number>((replyTo) => ({ type: 'block', ms: 5000, replyTo }), 10_000);
  void done.then(() => {
    blocked = false;
  });
  let latenessMsMax = 0;
  while (blocked) {
    const beganMs = systemClock.monotonicMs();
    await delay(systemClock, 20);
    latenessMsMax = Math.max(latenessMsMax, systemClock.monotonicMs() - beganMs - 20);
  }
  assert.equal(await done, 5000);
  return latenessMsMax;
}

test('the control thread keeps probing a worker that is blocked for 5 s', async () => {
  const registry = new Registry();
  const { threads, stop, refs } = await group(1, { registry, probeIntervalMs: 500 });
  await threads.start();
  const ref = refs[0] as ActorRef<TestThreadMessage>;
  reportFigure('timer delay beside a blocked worker', await latenessWhileBlocked(ref));
  assert.match(
    await registry.metrics(),
    /torchring_thread_probes_missed_total\{thread="0"\} ([5-9]|[1-9][0-9])/,
  );
  await stop();
});

test('a worker that keeps crashing is an error in the status', async () => {
  const registry = new Registry();
  let started = Promise.withResolvers<void>();
  const { threads, stop, refs } = await group(1, { registry, onStarted: () => started.resolve() });
  await threads.start();
  for (let crashes = 0; crashes < 3; crashes++) {
    assert.deepEqual(Problems.of(registry).list(), []);
    started = Promise.withResolvers();
    refs[0]?.tell({ type: 'crash' });
    await started.promise;
  }
  await stop();
  assert.match(Problems.of(registry).list()[0]?.message ?? '', /^The thread worker-0 keeps restarting: /);
});

test('a crashed worker is restarted, its open asks fail, and its owner is told', async () => {
  const events: string[] = [];
  let restarted = (): void => {};
  const back = new Promise<void>((resolve) => {
    restarted = resolve;
  });
  const { threads, stop, refs, echo } = await group(1, {
    onCrashed: (_, error) => events.push(error.message),
    onStarted: (index, _, restarts) => {
      if (restarts === 0) return;
      events.push(`restart ${restarts} of ${index}`);
      restarted();
    },
  });
  await threads.start();
  refs[0]?.tell({ type: 'crash' });
  const open = (refs[0] as ActorRef<TestThreadMessage>).ask<number>(
    (replyTo) => ({ type: 'block', ms: 100, replyTo }),
    10_000,
  );
  await assert.rejects(
    open.then(() => echo(0, 1)),
    (error) => error instanceof CodedError && error.code === runtimeErrorCodes.linkLost,
  );
  await back;
  assert.deepEqual(events, ['crashed on demand', 'restart 1 of 0']);
  assert.equal(await echo(0, 9), 9);
  await stop();
});

test('a worker that fails its first start fails the start of the group', async () => {
  const { threads } = await group(2, { data: (index) => ({ failStart: index === 1 }) });
  await assert.rejects(threads.start(), /failed on demand/);
});

test('a worker that hangs in its stop is terminated at the deadline', async () => {
  const { threads, stop } = await group(1, { data: () => ({ hangStop: true }) });
  await threads.start();
  const beganMs = systemClock.monotonicMs();
  assert.equal(await stop(200), false);
  const tookMs = systemClock.monotonicMs() - beganMs;
  assert.ok(tookMs >= 190, `${tookMs} ms`);
  reportFigure('forced stop of a worker', tookMs);
});

test('a probe counts what stays unanswered and starts over with an answer', () => {
  const clock = new VirtualClock();
  const events: string[] = [];
  const probe: Probe = new Probe(clock, 100, {
    send: (id) => events.push(`ping ${id}`),
    onMissed: (missed) => events.push(`missed ${missed}`),
    onAnswered: (elapsedMs, missed) => events.push(`answered after ${elapsedMs}, ${missed} missed`),
  });
  probe.start();
  clock.advance(320);
  probe.pong(1);
  clock.advance(100);
  probe.pong(2);
  probe.stop();
  clock.advance(1000);
  const expected = ['ping 1', 'missed 1', 'missed 2', 'answered after 220, 2 missed', 'ping 2'];
  assert.deepEqual(events, [...expected, 'answered after 20, 0 missed']);
});
