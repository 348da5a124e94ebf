/**
 * Asks a port for its health again and again, apart from whatever else a test does; tells how long each took when asked, and
 * how late its own timers were: where a machine has no time for either, that is not the node's doing.
 */
import { existsSync, readFileSync } from 'node:fs';
import { request } from 'node:http';
import { parentPort, Worker, workerData } from 'node:worker_threads';

const intervalMs = 100;
const timerMs = 10;

export interface Probes {
  /** Milliseconds of each, without the time that the node's main thread waited for a core. */
  readonly times: readonly number[];
  /** The delay of a timer in the probing thread, in milliseconds. */
  readonly latestTimer: number;
}

export interface Probing {
  stop(): Promise<Probes>;
}

export function startProbing(port: number, pid: number): Probing {
  const worker = new Worker(new URL(import.meta.url), { workerData: { port, pid } });
  return {
    stop: () =>
      new Promise((resolve, reject) => {
        worker.on('error', reject);
        worker.on('message', (probes: Probes) => {
          resolve(probes);
          void worker.terminate();
        });
        worker.postMessage('stop');
      }),
  };
}

/** The total time that the main thread of a process was runnable but not running. Only Linux reports it. */
function runQueueMs(pid: number): number {
  const path = `/proc/${pid}/schedstat`;
  return existsSync(path) ? Number(readFileSync(path, 'utf8').split(' ')[1]) / 1e6 : 0;
}

function probe(port: number, pid: number): Promise<number> {
  const nowMs = (): number => performance.now() - runQueueMs(pid);
  const beganMs = nowMs();
  return new Promise((resolve, reject) => {
    const sent = request({ host: '127.0.0.1', port, path: '/-/healthy' }, (response) => {
      response.resume();
      response.on('end', () => resolve(nowMs() - beganMs));
    });
    sent.on('error', reject);
    sent.end();
  });
}

if (parentPort !== null) {
  const port = parentPort;
  const { port: target, pid } = workerData as { readonly port: number; readonly pid: number };
  const times: number[] = [];
  let latestTimer = 0;
  let isDone = false;
  port.on('message', () => {
    isDone = true;
  });
  // The timer also runs during probes, so that it sees every stall that delays one.
  let firedMs = performance.now();
  setInterval(() => {
    latestTimer = Math.max(latestTimer, performance.now() - firedMs - timerMs);
    firedMs = performance.now();
  }, timerMs).unref();
  while (!isDone) {
    times.push(await probe(target, pid));
    await new Promise((resolve) => setTimeout(resolve, intervalMs));
  }
  const probes: Probes = { times, latestTimer };
  port.postMessage(probes);
}
