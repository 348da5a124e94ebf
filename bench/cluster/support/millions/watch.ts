/** Samples a system's memory, CPU time and status while the steps run. */
import { setTimeout as sleep } from 'node:timers/promises';
import { TestNode } from '../../../../test/harness/node.ts';
import { usageOf } from '../../../peers/process.ts';
import type { System } from './systems.ts';

const memoryIntervalMs = 100;
const statusIntervalMs = 3_000;
const statusDeadlineMs = 20_000;

export class Watch {
  /** The highest memory use of any one process. Like `problems`, it covers the time since `reset`. */
  peakBytes = 0;
  /** The first message of each code. */
  readonly problems: Map<string, string> = new Map();
  /** The server that passed its limit. It was killed, as in a container. */
  overLimit: string | undefined;
  readonly #system: System;
  /** By process ID, so that the time of a killed process still counts. */
  readonly #cpuSeconds = new Map<number, number>();
  readonly #timer = setInterval(() => this.sample(), memoryIntervalMs);
  #isClosed = false;

  constructor(system: System) {
    this.#system = system;
    if (system.spare !== undefined) void this.#followStatus();
  }

  reset(): void {
    this.peakBytes = 0;
    this.problems.clear();
  }

  /** Sums over the servers. Memory is what the kernel cannot reclaim. */
  sample(): { readonly cpuSeconds: number; readonly bytes: number } {
    let bytes = 0;
    for (const server of this.#system.servers.filter(({ exit }) => exit === null)) {
      const usage = usageOf(server.pid);
      const own = usage.anonymousBytes || 0;
      this.#cpuSeconds.set(server.pid, usage.cpuSeconds);
      this.peakBytes = Math.max(this.peakBytes, own);
      bytes += own;
      if (own <= this.#system.limitBytes) continue;
      this.overLimit = server.name;
      void server.kill();
    }
    return { cpuSeconds: [...this.#cpuSeconds.values()].reduce((sum, seconds) => sum + seconds, 0), bytes };
  }

  /** The cluster's problems, as its first node reports them. */
  async status(): Promise<readonly { readonly code: string; readonly message: string }[]> {
    const [node] = this.#system.servers;
    if (!(node instanceof TestNode)) return [];
    return node.view(statusDeadlineMs).then(
      ({ verdict }) => verdict.problems.map(({ code, reason }) => ({ code, message: reason })),
      (error: unknown) => [{ code: 'no status', message: String(error) }],
    );
  }

  close(): void {
    clearInterval(this.#timer);
    this.#isClosed = true;
  }

  async #followStatus(): Promise<void> {
    for (; !this.#isClosed; await sleep(statusIntervalMs))
      for (const { code, message } of await this.status())
        if (!this.problems.has(code)) this.problems.set(code, message);
  }
}
