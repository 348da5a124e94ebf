/**
 * K worker threads of one entry file: started, probed, restarted with exponential backoff when they end by themselves,
 * stopped gracefully. The group knows nothing of actors; each start hands its owner a fresh port for `connectThread`,
 * because the old one died with its thread.
 */
import { MessageChannel, type MessagePort, type Transferable, Worker } from 'node:worker_threads';
import {
  type Clock,
  errorText,
  type Logger,
  type Random,
  type Registry,
  type Timer,
} from '../../base/index.ts';
import { RestartLoops } from '../restart_loops.ts';
import { restartDelayMs } from '../supervision.ts';
import { type ThreadMetrics, threadMetrics } from './metrics.ts';
import { Probe } from './probe.ts';
import type { FromThread, ThreadData, ToThread } from './protocol.ts';

export interface ThreadGroupOptions<D> {
  readonly entry: URL;
  /**
   * For first starts: returns a worker of the entry file that is already running, without workerData, and has
   * had no message.
   */
  readonly early?: (index: number) => Worker | undefined;
  readonly count: number;
  /** Made anew for every start; must be cloneable. */
  readonly data: (index: number) => D;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly registry?: Registry;
  /** A worker is running and ready; `restarts` is 0 the first time. Connect the link here. */
  readonly onStarted: (index: number, link: MessagePort, restarts: number) => void;
  /** A worker ended by itself; it will be started again after `delayMs`. Its link is closed. */
  readonly onCrashed?: (index: number, error: Error, delayMs: number) => void;
  /** Default 1 s. */
  readonly probeIntervalMs?: number;
  /**
   * The first delay before a restart. It doubles up to 10 s, and resets after a minute without a crash.
   * Default 200 ms.
   */
  readonly backoffMinMs?: number;
}

const probeIntervalMsDefault = 5_000;
const settledAfterMs = 60_000;

export class ThreadGroup<D> {
  readonly #threads: readonly Thread<D>[];

  constructor(options: ThreadGroupOptions<D>) {
    const metrics = options.registry === undefined ? undefined : threadMetrics(options.registry);
    const loops = new RestartLoops(options.clock, options.registry, (index) => `The thread worker-${index}`);
    const onCrashed: typeof options.onCrashed = (index, error, delayMs) => {
      loops.failed(String(index), error);
      options.onCrashed?.(index, error, delayMs);
    };
    this.#threads = Array.from(
      { length: options.count },
      (_, index) => new Thread({ ...options, onCrashed }, index, metrics),
    );
  }

  /** Resolves when all are ready; rejects, having stopped the others, when one fails its first start. */
  async start(): Promise<void> {
    try {
      await Promise.all(this.#threads.map((thread) => thread.firstStart()));
    } catch (error) {
      await this.stop(1000);
      throw error;
    }
  }

  /**
   * Stops all threads, terminating those still running after `deadlineMs`. Resolves with whether all stopped
   * cleanly.
   */
  async stop(deadlineMs: number): Promise<boolean> {
    const ends = await Promise.all(this.#threads.map((thread) => thread.stop(deadlineMs)));
    return !ends.includes(false);
  }
}

class Thread<D> {
  readonly #options: ThreadGroupOptions<D>;
  readonly #index: number;
  readonly #metrics: ThreadMetrics | undefined;
  #worker: Worker | undefined = undefined;
  #control: MessagePort | undefined = undefined;
  #link: MessagePort | undefined = undefined;
  #probe: Probe | undefined = undefined;
  #restarts = 0;
  /** Crashes since it last ran for a minute. */
  #crashes = 0;
  #startedMs = 0;
  #ready = false;
  #stopping = false;
  #hasStopped = false;
  #lastError: Error | undefined = undefined;
  #restartTimer: Timer | undefined = undefined;
  #first: { resolve: () => void; reject: (error: Error) => void } | undefined = undefined;

  constructor(options: ThreadGroupOptions<D>, index: number, metrics: ThreadMetrics | undefined) {
    this.#options = options;
    this.#index = index;
    this.#metrics = metrics;
  }

  firstStart(): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#first = { resolve, reject };
      this.#start();
    });
  }

  async stop(deadlineMs: number): Promise<boolean> {
    this.#stopping = true;
    this.#restartTimer?.cancel();
    this.#probe?.stop();
    const worker = this.#worker;
    if (worker === undefined) return false;
    const { promise: exited, resolve } = Promise.withResolvers<void>();
    worker.once('exit', () => resolve());
    this.#send({ type: 'stop' });
    const late = this.#options.clock.after(deadlineMs, () => {
      this.#options.log.error({ thread: this.#index, deadlineMs }, 'worker thread did not stop in time');
      void worker.terminate();
      // A thread cannot end while one of its calls to the file system hangs.
      resolve();
    });
    await exited;
    late.cancel();
    return this.#hasStopped;
  }

  #start(): void {
    const { entry, early, data, clock } = this.#options;
    const control = new MessageChannel();
    const link = new MessageChannel();
    const first: ThreadData<D> = {
      torchringThread: { index: this.#index, control: control.port2, link: link.port2 },
      data: data(this.#index),
    };
    const transferList: Transferable[] = [control.port2, link.port2];
    const worker =
      (this.#restarts === 0 ? early?.(this.#index) : undefined) ??
      new Worker(entry, { name: `worker-${this.#index}` });
    this.#worker = worker;
    this.#control = control.port1;
    this.#link = link.port1;
    this.#ready = false;
    this.#lastError = undefined;
    this.#startedMs = clock.monotonicMs();
    control.port1.on('message', (message: FromThread) => this.#receive(message));
    worker.on('error', (error: unknown) => {
      this.#lastError = error instanceof Error ? error : new Error(errorText(error));
    });
    worker.on('exit', (code) => this.#exited(code));
    worker.postMessage(first, transferList);
  }

  #send(message: ToThread): void {
    this.#control?.postMessage(message);
  }

  #receive(message: FromThread): void {
    if (message.type === 'pong') this.#probe?.pong(message.id);
    else if (message.type === 'ready') this.#becomeReady();
    else if (message.type === 'stopped') {
      this.#hasStopped = true;
      // A timer, or a pending connection to an unreachable node, would keep the thread alive for a while.
      void this.#worker?.terminate();
    } else if (message.type === 'failed') {
      this.#options.log.error({ thread: this.#index, err: message.text }, 'worker thread failed to start');
    }
  }

  #becomeReady(): void {
    if (this.#stopping || this.#link === undefined) return;
    this.#ready = true;
    this.#metrics?.up.set({ thread: this.#index }, 1);
    this.#startProbe();
    this.#options.onStarted(this.#index, this.#link, this.#restarts);
    this.#first?.resolve();
    this.#first = undefined;
  }

  #startProbe(): void {
    const thread = this.#index;
    const { clock, log, probeIntervalMs = probeIntervalMsDefault } = this.#options;
    this.#probe = new Probe(clock, probeIntervalMs, {
      send: (id) => this.#send({ type: 'ping', id }),
      onMissed: (missed) => {
        this.#metrics?.missed.inc({ thread });
        if (missed === 1) log.warn({ thread }, 'Worker thread is not responding');
      },
      onAnswered: (elapsedMs, missed) => {
        this.#metrics?.delay.set({ thread }, elapsedMs / 1000);
        if (missed > 0)
          log.info({ thread, elapsedMs: Math.round(elapsedMs) }, 'Worker thread is responding again');
      },
    });
    this.#probe.start();
  }

  #exited(code: number): void {
    const { log, clock, onCrashed } = this.#options;
    const error = this.#lastError ?? new Error(`worker thread ${this.#index} ended with exit code ${code}`);
    this.#probe?.stop();
    this.#probe = undefined;
    this.#control?.close();
    this.#link?.close();
    this.#worker = undefined;
    this.#metrics?.up.set({ thread: this.#index }, 0);
    if (this.#first !== undefined) {
      this.#first.reject(error);
      this.#first = undefined;
      return;
    }
    if (this.#stopping) return;
    const delayMs = this.#nextDelayMs();
    log.error(
      { thread: this.#index, err: error.message, delayMs: Math.round(delayMs) },
      'worker thread crashed',
    );
    this.#restartTimer = clock.after(delayMs, () => this.#restart());
    onCrashed?.(this.#index, error, delayMs);
  }

  #nextDelayMs(): number {
    const { clock, random, backoffMinMs = 200 } = this.#options;
    const settled = this.#ready && clock.monotonicMs() - this.#startedMs >= settledAfterMs;
    this.#crashes = settled ? 1 : this.#crashes + 1;
    return restartDelayMs(this.#crashes, backoffMinMs, random);
  }

  #restart(): void {
    this.#restarts++;
    this.#metrics?.restarts.inc({ thread: this.#index });
    this.#start();
  }
}
