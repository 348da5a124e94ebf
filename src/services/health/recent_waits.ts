/** Tells a wait that persists from one that passes, such as a garbage collection or a lost packet. */
import { roundMs, stalledMs, type Wait } from '../../cluster/index.ts';

/** A wait persists if this many samples of the window have it, and so does one of the last two. */
const samplesMin = 7;
const windowMs = 20 * roundMs;
/** A notable wait is sampled in every round, so an older sample is of something that has ended. */
const currentMs = 3 * roundMs;
/** Keeps the report within its fields. */
const waitMsMax = 3_600_000;

export class RecentWaits {
  #samples: { readonly wholeMs: number; readonly ms: number; readonly atMs: number }[] = [];

  /** A wait of up to `loadMs` is explained by the node's own load. */
  add(waitMs: number, loadMs: number, atMs: number): void {
    const wholeMs = Math.min(Math.ceil(waitMs), waitMsMax);
    this.#samples = this.#samples.filter((sample) => atMs - sample.atMs < windowMs);
    this.#samples.push({ wholeMs, ms: waitMs > loadMs ? wholeMs : 0, atMs });
  }

  /** Undefined if the window has no sample. */
  summary(nowMs: number): Pick<Wait, 'latestMs' | 'lastingMs'> | undefined {
    const last = this.#samples.at(-1);
    if (last === undefined || nowMs - last.atMs >= windowMs) return undefined;
    // Peers are compared with this, and under overload one lucky sample must not make them look slow.
    const recent = this.#samples.slice(-samplesMin).map(({ wholeMs }) => wholeMs);
    const latestMs = Math.max(last.wholeMs, recent.sort((a, b) => b - a)[1] ?? 0);
    if (nowMs - last.atMs > currentMs) return { latestMs, lastingMs: 0 };
    if (last.ms >= stalledMs) return { latestMs, lastingMs: last.ms };
    const repeatedMs = this.#samples.map(({ ms }) => ms).sort((a, b) => b - a)[samplesMin - 1] ?? 0;
    return { latestMs, lastingMs: Math.min(repeatedMs, Math.max(last.ms, this.#samples.at(-2)?.ms ?? 0)) };
  }
}
