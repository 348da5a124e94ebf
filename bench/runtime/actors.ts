/**
 * The actor runtime's figures: local tell, local ask, ask to another thread. Each is the best of several runs, because
 * the machine may be busy with other things: the best run is the one that was disturbed least.
 */
import { seededRandom, silentLogger, systemClock } from '../../src/lib/base/index.ts';
import {
  type ActorRef,
  ActorSystem,
  connectThread,
  type ReplyTo,
  ThreadGroup,
} from '../../src/lib/runtime/index.ts';
import type { TestThreadData, TestThreadMessage } from '../../src/lib/runtime/testing/thread_entry.ts';
import type { Figure } from '../figure.ts';

const runs = 7;

type CounterMessage =
  | { readonly type: 'add'; readonly amount: number }
  | { readonly type: 'get'; readonly replyTo: ReplyTo<number> };

function newSystem(): ActorSystem {
  return new ActorSystem({ clock: systemClock, random: seededRandom(1), log: silentLogger, name: 'bench' });
}

function spawnCounter(system: ActorSystem): ActorRef<CounterMessage> {
  const create = () => {
    let sum = 0;
    return {
      receive(message: CounterMessage): void {
        if (message.type === 'add') sum += message.amount;
        else message.replyTo.ok(sum);
      },
    };
  };
  return system.spawn<CounterMessage>({ kind: 'counter', create, mailboxMax: 4096 }, 'counter');
}

async function best(run: () => Promise<number>): Promise<number> {
  let most = 0;
  for (let i = 0; i < runs; i++) most = Math.max(most, await run());
  return Math.round(most);
}

/** Messages per second told in bursts that fit the mailbox, sender and receiver on the same thread. */
async function tellRate(): Promise<number> {
  const system = newSystem();
  const counter = spawnCounter(system);
  const bursts = 1000;
  const burst = 2000;
  const beganMs = performance.now();
  for (let i = 0; i < bursts; i++) {
    for (let j = 0; j < burst; j++) {
      if (counter.tell({ type: 'add', amount: 1 }) !== 'queued') throw new Error('mailbox overflowed');
    }
    // One ask after the burst waits for all of it: the queue is in order.
    await counter.ask<number>((replyTo) => ({ type: 'get', replyTo }), 10_000);
  }
  const sum = await counter.ask<number>((replyTo) => ({ type: 'get', replyTo }), 10_000);
  const seconds = (performance.now() - beganMs) / 1000;
  if (sum !== bursts * burst) throw new Error(`${sum} messages of ${bursts * burst} arrived`);
  await system.shutdown(1000);
  return sum / seconds;
}

/** Asks per second with `inFlight` askers that each wait for their reply before asking again. */
async function askRate(ref: ActorRef<CounterMessage>, inFlight: number, asks: number): Promise<number> {
  const asker = async (): Promise<void> => {
    for (let i = 0; i < asks / inFlight; i++) {
      await ref.ask<number>((replyTo) => ({ type: 'get', replyTo }), 10_000);
    }
  };
  const beganMs = performance.now();
  await Promise.all(Array.from({ length: inFlight }, asker));
  return asks / ((performance.now() - beganMs) / 1000);
}

async function localAskRate(inFlight: number): Promise<number> {
  const system = newSystem();
  const rate = await askRate(spawnCounter(system), inFlight, 500_000);
  await system.shutdown(1000);
  return rate;
}

/** A worker with an echo actor; asks go out in batches because `inFlight` askers share each turn of the event loop. */
async function crossThreadAskRate(inFlight: number, asks: number): Promise<number> {
  const system = newSystem();
  let ref: ActorRef<TestThreadMessage> | undefined;
  const threads = new ThreadGroup<TestThreadData>({
    entry: new URL('../../src/lib/runtime/testing/thread_entry.ts', import.meta.url),
    count: 1,
    data: () => ({}),
    clock: systemClock,
    random: seededRandom(1),
    log: silentLogger,
    onStarted: (_, link) => {
      ref = connectThread(system, link).remoteRef('/echo');
    },
  });
  await threads.start();
  const target = ref as ActorRef<TestThreadMessage> | undefined;
  if (target === undefined) throw new Error('the worker did not start');
  const asker = async (): Promise<void> => {
    for (let i = 0; i < asks / inFlight; i++) {
      await target.ask<number>((replyTo) => ({ type: 'echo', value: i, replyTo }), 10_000);
    }
  };
  await asker();
  const beganMs = performance.now();
  await Promise.all(Array.from({ length: inFlight }, asker));
  const seconds = (performance.now() - beganMs) / 1000;
  await threads.stop(1000);
  await system.shutdown(1000);
  return asks / seconds;
}

export default async function* actors(): AsyncGenerator<Figure> {
  yield { figure: 'local tell', value: await best(tellRate), unit: 'messages/s' };
  yield { figure: 'local ask, one at a time', value: await best(() => localAskRate(1)), unit: 'asks/s' };
  yield { figure: 'local ask, 100 in flight', value: await best(() => localAskRate(100)), unit: 'asks/s' };
  const single = await best(() => crossThreadAskRate(1, 5000));
  yield { figure: 'cross-thread ask, one at a time', value: single, unit: 'asks/s' };
  const batched = await best(() => crossThreadAskRate(512, 200_000));
  yield { figure: 'cross-thread ask, 512 in flight', value: batched, unit: 'asks/s' };
}
