/**
 * The worker's side: an entry file calls `runThread` with its main function, which gets its data and the port for
 * `connectThread`, and returns how to stop. Pings are answered by the worker's event loop on purpose: a worker that is
 * busy for long misses them, which is what the probe is to see.
 */
import { once } from 'node:events';
import { type MessagePort, parentPort } from 'node:worker_threads';
import { assert, errorText } from '../../base/index.ts';
import type { FromThread, ThreadData, ToThread } from './protocol.ts';

export interface ThreadContext<D> {
  /** 0 ... count - 1; a restarted worker keeps it. */
  readonly index: number;
  readonly data: D;
  readonly link: MessagePort;
}

/** Starts, and resolves with the function that stops gracefully. A rejection counts as a crash. */
export type ThreadMain<D> = (context: ThreadContext<D>) => Promise<() => Promise<void>>;

/** To be called once, by the entry file of a worker that a ThreadGroup started. */
export async function runThread<D>(main: ThreadMain<D>): Promise<void> {
  assert(parentPort !== null, 'an entry file runs in a worker');
  const [{ torchringThread, data }] = (await once(parentPort, 'message')) as [ThreadData<D>];
  const { index, control, link } = torchringThread;
  const send = (message: FromThread): void => control.postMessage(message);
  const starting = main({ index, data, link });
  control.on('message', (message: ToThread) => {
    if (message.type === 'ping') send({ type: 'pong', id: message.id });
    else void finish(starting, link, send);
  });
  try {
    await starting;
  } catch (error) {
    send({ type: 'failed', text: errorText(error) });
    // The crash goes on as one, so that its stack is printed and the group restarts the worker.
    throw error;
  }
  send({ type: 'ready' });
}

/** A worker that is still starting is stopped once it is up; a failed start ends it anyway. */
async function finish(
  starting: Promise<() => Promise<void>>,
  link: MessagePort,
  send: (message: FromThread) => void,
): Promise<void> {
  const stop = await starting.catch(() => undefined);
  await stop?.();
  link.close();
  // The group terminates the thread on this message, so the last log lines are flushed first.
  await new Promise((written) => process.stderr.write('', written));
  send({ type: 'stopped' });
}
