/** The progress of a long command on standard error: one line that is redrawn on a terminal, else a line every 10 s. */
import type { Clock } from '../../lib/base/index.ts';
import { formatDuration, formatGoTime } from '../../lib/model/index.ts';

const terminalIntervalMs = 500;
const logIntervalMs = 10_000;
const clearLine = '\r\x1b[K';

/** What a source needs to show the progress of opening it. */
export type ProgressSink = Pick<Progress, 'begin' | 'update'>;

export class Progress {
  readonly #write: (text: string) => void;
  readonly #clock: Clock;
  readonly #isTerminal: boolean;
  #label = '';
  #total = 0;
  #skipped = 0;
  #beganMs = 0;
  #shownMs = 0;
  #isDrawn = false;

  constructor(write: (text: string) => void, clock: Clock, isTerminal: boolean) {
    this.#write = write;
    this.#clock = clock;
    this.#isTerminal = isTerminal;
  }

  /** `total` is 0 when unknown. `skipped` is work of an earlier run, which says nothing about the speed. */
  begin(label: string, total: number, skipped = 0): void {
    this.#label = label;
    this.#total = total;
    this.#skipped = skipped;
    this.#beganMs = this.#clock.monotonicMs();
    this.#shownMs = this.#beganMs;
  }

  update(done: number, samples?: number, activity?: string): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#shownMs < (this.#isTerminal ? terminalIntervalMs : logIntervalMs)) return;
    this.#shownMs = nowMs;
    const elapsedMs = nowMs - this.#beganMs;
    const parts: string[] = [];
    if (this.#total > 0) parts.push(`${Math.min(99, Math.floor((100 * done) / this.#total))}%`);
    if (samples !== undefined)
      parts.push(counted(samples, 'sample'), `${grouped((1000 * samples) / elapsedMs)}/s`);
    if (done > this.#skipped && done < this.#total) {
      parts.push(`about ${roughDuration((elapsedMs * (this.#total - done)) / (done - this.#skipped))} left`);
    }
    if (activity !== undefined) parts.push(activity);
    const line = `${this.#label}: ${parts.join(', ')}`;
    this.#write(this.#isTerminal ? `${clearLine}${line}` : `${line}\n`);
    this.#isDrawn = this.#isTerminal;
  }

  /** Prints a line that stays. */
  say(line: string): void {
    this.clear();
    this.#write(`${line}\n`);
  }

  clear(): void {
    if (this.#isDrawn) this.#write(clearLine);
    this.#isDrawn = false;
  }
}

export function grouped(value: number): string {
  return Math.round(value).toLocaleString('en-US');
}

export function counted(count: number, noun: string): string {
  return `${grouped(count)} ${noun}${Math.round(count) === 1 ? '' : 's'}`;
}

export function roughDuration(durationMs: number): string {
  const unitMs = durationMs > 600_000 ? 60_000 : 1000;
  return formatDuration(Math.ceil(durationMs / unitMs) * unitMs);
}

export function shownTime(timeMs: number): string {
  return formatGoTime(Math.floor(timeMs / 1000) * 1000);
}

export function shownBytes(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log10(Math.max(1, bytes)) / 3));
  return `${(bytes / 1000 ** power).toFixed(power === 0 ? 0 : 1)} ${['B', 'kB', 'MB', 'GB', 'TB'][power]}`;
}
