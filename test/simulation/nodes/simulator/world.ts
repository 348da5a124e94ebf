/** Time, chance, and processes that share one thread with the test: each can be paused, and ends at once when it is killed. */
import { AsyncLocalStorage } from 'node:async_hooks';
import type { Clock, Random, Timer } from '../../../../src/lib/base/index.ts';
import { VirtualClock } from '../../../../src/lib/base/testing/virtual_clock.ts';
import { Chance } from './chance.ts';
import { Egress } from './egress.ts';

/** Never settles: what a process that has ended waits for. */
export const never = (): Promise<never> => new Promise(() => undefined);

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** How slow things are in a run, in milliseconds at most. */
export interface Pace {
  /** One message in fifty. */
  readonly lateMs: number;
  /** Each piece of a shard that is copied. */
  readonly copyMs: number;
  /** Each write to a disk. */
  readonly diskMs: number;
  /** One message in twenty between the threads of a node. Default 0. */
  readonly threadMs?: number;
}

export const drawPace = (chance: Chance): Pace => ({
  lateMs: chance.oneOf([20, 200, 600]),
  copyMs: chance.oneOf([0, 100, 1_000]),
  diskMs: chance.oneOf([0, 0, 20, 100]),
});

const tasks = new AsyncLocalStorage<Chance>();

export class World {
  readonly pace: Pace;
  readonly egress: Egress = new Egress();
  readonly clock: VirtualClock;
  readonly #seed: number;
  readonly #streams = new Map<string, Chance>();
  /** Sent by syncs that no write waits for; and of WAL records and block files on all disks. */
  /** `moving` is the part of `moved` that still waits at its sender. */
  readonly bytes: Record<'moved' | 'moving' | 'written', number> = { moved: 0, moving: 0, written: 0 };
  /** Sees what the actors of a control thread and a worker send each other. */
  onActorFrames: ((frames: readonly unknown[]) => void) | undefined;
  /** Messages between threads so far: while there are new ones time stands still. */
  #messages = 0;

  constructor(seed: number, pace?: Pace) {
    this.#seed = seed;
    this.clock = new VirtualClock(undefined, this.stream('timers').random);
    this.pace = pace ?? drawPace(this.stream('pace'));
  }

  /** Each link, disk and node has its own, so that one more message of the product does not change the faults. */
  stream(name: string): Chance {
    const chance = this.#streams.get(name) ?? new Chance(this.#seed, name);
    this.#streams.set(name, chance);
    return chance;
  }

  /** Within `run` and all that it awaits, `random`, `oneOf` and `between` draw from the stream of this name. */
  task<T>(name: string, run: () => T): T {
    return tasks.run(this.stream(name), run);
  }

  get #own(): Chance {
    return tasks.getStore() ?? this.stream('scenario');
  }

  get random(): Random {
    return this.#own.random;
  }

  oneOf<T>(all: readonly T[]): T {
    return this.#own.oneOf(all);
  }

  /** Something was sent that a thread has to take before time goes on. */
  note(): void {
    this.#messages++;
  }

  /** A number of milliseconds between the two. */
  between(fromMs: number, toMs: number): number {
    return this.#own.between(fromMs, toMs);
  }

  /** Lets time pass until the promise is settled. */
  async runUntil<T>(promise: Promise<T>): Promise<T> {
    let isSettled = false;
    const settle = (): void => {
      isSettled = true;
    };
    promise.then(settle, settle);
    for (;;) {
      await this.#settle();
      if (isSettled) return promise;
      this.clock.runNext();
    }
  }

  async #settle(): Promise<void> {
    for (let before = -1; before !== this.#messages;) {
      before = this.#messages;
      // The first sends what has gathered.
      await turn();
      await turn();
    }
  }
}

export class VirtualProcess implements Clock {
  readonly #world: World;
  #held: (() => void)[] | undefined;
  #hasEnded = false;
  /** It has ended with its machine, which tells nobody. */
  hasLostPower = false;
  /** As with a killed container: its connections are closed, and new ones get no response. */
  hasLostAddress = false;
  readonly ports: Set<{ close(): void }> = new Set();
  cpuMs = 0;
  cpuWaitMs = 0;
  /** The time that each received byte takes. By default, work takes none. */
  msPerByte = 0;
  #busyUntilMs = 0;
  /** What has arrived while it is busy. */
  #backlog: (() => void)[] | undefined;
  readonly #ends = new Set<() => void>();
  readonly #clockOffsetMs: () => number;
  /** Set for a thread. */
  #process: VirtualProcess | undefined;

  constructor(world: World, clockOffsetMs: () => number = () => 0) {
    this.#clockOffsetMs = clockOffsetMs;
    this.#world = world;
  }

  /** A thread pauses and ends with its process, and can also be paused alone. */
  startThread(): VirtualProcess {
    const thread = new VirtualProcess(this.#world, this.#clockOffsetMs);
    thread.#process = this;
    this.onEnd(() => {
      thread.hasLostPower = this.hasLostPower;
      thread.hasLostAddress = this.hasLostAddress;
      thread.end();
    });
    return thread;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  get isPaused(): boolean {
    return this.#held !== undefined;
  }

  nowMs(): number {
    return this.trueMs() + this.#clockOffsetMs();
  }

  trueMs(): number {
    return this.#world.clock.nowMs();
  }

  monotonicMs(): number {
    return this.#world.clock.monotonicMs();
  }

  after(delayMs: number, run: () => void): Timer {
    let isCanceled = false;
    const timer = this.#world.clock.after(delayMs, () => this.enter(() => isCanceled || run()));
    return {
      cancel: () => {
        isCanceled = true;
        timer.cancel();
      },
    };
  }

  /** Something reaches the process: at once, when it goes on, or never. */
  enter(run: () => void): void {
    if (this.#hasEnded) return;
    if (this.#process?.isPaused === true) this.#process.enter(() => this.enter(run));
    else if (this.#backlog !== undefined) this.#backlog.push(run);
    else if (this.#held === undefined) run();
    else this.#held.push(run);
  }

  /** Works for so long, and takes no other event meanwhile. */
  spend(ms: number): void {
    this.cpuMs += ms;
    this.stall(ms);
  }

  /** The same without using the CPU. The other threads of the process go on. */
  stall(ms: number): void {
    if (ms === 0) return;
    const untilMs = Math.max(this.#busyUntilMs, this.monotonicMs()) + ms;
    this.#busyUntilMs = untilMs;
    this.#backlog ??= [];
    this.#world.clock.after(untilMs - this.monotonicMs(), () => {
      if (this.#busyUntilMs > untilMs) return;
      const backlog = this.#backlog ?? [];
      this.#backlog = undefined;
      for (const run of backlog) this.enter(run);
    });
  }

  receive(bytes: number): void {
    this.spend(bytes * this.msPerByte);
  }

  pause(): void {
    this.#held ??= [];
  }

  resume(): void {
    const held = this.#held ?? [];
    this.#held = undefined;
    for (const run of held) this.enter(run);
  }

  /** Returns what takes it back. */
  onEnd(run: () => void): () => void {
    this.#ends.add(run);
    return () => this.#ends.delete(run);
  }

  end(): void {
    for (const run of this.#ends) run();
    this.#ends.clear();
    this.#hasEnded = true;
    this.#held = undefined;
  }
}
