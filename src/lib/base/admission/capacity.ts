/** How much work may be inside an entrance at once. */

export interface Capacity {
  /** In the unit of the work's cost. */
  readonly size: number;
  /** Work has been inside for so long. `isNeeded`: other work is waiting. */
  observe?(cost: number, insideMs: number, isNeeded: boolean): void;
  /** Nothing is inside or waiting. */
  rest?(): void;
}

export interface DelayLimits {
  /** A class of work that tolerates less delay gives way to one that tolerates more. */
  readonly targetMs: number;
  /** Keeps the class from starving. */
  readonly min: number;
  readonly max: number;
  /**
   * Work that takes longer is close to its deadline, and shrinks the window even below `min`. Such a window also starts
   * at its smallest, because a new process is slow, and all nodes may get their first work at once.
   */
  readonly lateMs?: number;
}

/** The most that the size changes by while its contents are replaced once. */
const gain = 0.5;
const lateShareMin = 1 / 16;

/** Grows while work gets through within the target, and shrinks while it does not, like TCP's congestion window. */
export class DelayWindow implements Capacity {
  readonly #limits: DelayLimits;
  size: number;

  constructor(limits: DelayLimits) {
    this.#limits = limits;
    this.size = limits.lateMs === undefined ? limits.min : limits.min * lateShareMin;
  }

  observe(cost: number, insideMs: number, isNeeded: boolean): void {
    const { targetMs, min, max, lateMs = Number.POSITIVE_INFINITY } = this.#limits;
    const isBelowMin = this.size < min;
    const slack = Math.max(-1, 1 - insideMs / (isBelowMin ? lateMs : targetMs));
    if (slack > 0 && !isNeeded && !isBelowMin) return;
    const floor = isBelowMin || insideMs > lateMs ? min * lateShareMin : min;
    this.size = Math.max(
      floor,
      Math.min(Math.max(min, max), this.size + Math.min(cost, this.size) * slack * gain),
    );
  }

  /** The next burst may be of a more expensive kind. */
  rest(): void {
    this.size = Math.min(this.size, this.#limits.min);
  }
}
