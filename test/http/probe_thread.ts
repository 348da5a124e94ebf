/**
 * Asks a port for its health again and again, apart from whatever else a test does; tells how long each took when asked, and
 * how late its own timers were: where a machine has no time for either, that is not the node's doing.
 */
import { request } from 'node:http';
import { parentPort, Worker, workerData } from 'node:worker_threads';

const intervalMs = 100;

export interface Probes {
  /** Milliseconds of each. */
  readonly times: readonly number[];
  /** The delay of a timer in the probing thread, in milliseconds. */
  readonly latestTimer: number;
}

export interface Probing {
  stop(): Promise<Probes>;
}

export function startProbing(port: number): Probing {
  const worker = new Worker(new URL(import.meta.url), { workerData: { port } });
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

function probe(port: number): Promise<number> {
  const beganMs = performance.now();
  return new Promise((resolve, reject) => {
    const sent = request({ host: '127.0.0.1', port, path: '/-/healthy' }, (response) => {
      response.resume();
      response.on('end', () => resolve(performance.now() - beganMs));
    });
    sent.on('error', reject);
    sent.end();
  });
}

if (parentPort !== null) {
  const port = parentPort;
  const { port: target } = workerData as { readonly port: number };
  const times: number[] = [];
  let latestTimer = 0;
  let isDone = false;
  port.on('message', () => {
    isDone = true;
  });
  while (!isDone) {
    times.push(await probe(target));
    const beganMs = performance.now();
    await new Promise((resolve) => setTimeout(resolve, intervalMs));
    latestTimer = Math.max(latestTimer, performance.now() - beganMs - intervalMs);
  }
  const probes: Probes = { times, latestTimer };
  port.postMessage(probes);
}
