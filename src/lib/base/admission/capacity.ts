/** How much work an entrance lets run at once. */

export interface Capacity {
  /** In the unit of the work's cost. */
  readonly size: number;
  /** Called when work ends, with the time that it ran. `isNeeded` is true if other work is waiting. */
  observe?(cost: number, insideMs: number, isNeeded: boolean): void;
  /** Called when no work is running or waiting. */
  rest?(): void;
}

export interface DelayLimits {
  /** The window shrinks while work takes longer than this. On a busy node, the class with the lower target therefore shrinks first. */
  readonly targetMs: number;
  /** The smallest window, which keeps this class of work from starving. */
  readonly min: number;
  readonly max: number;
  /**
   * Work that takes longer than this is close to its deadline, and may shrink the window to 1/16 of `min`. With `lateMs`, the
   * window also starts that small, because a new process is slow, and all nodes may get their first work at once.
   */
  readonly lateMs?: number;
}

/** While one window's worth of work passes through, the window grows or shrinks by at most half. */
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

  /** An idle window returns to `min`, because the next burst may cost more for each byte than the last. */
  rest(): void {
    this.size = Math.min(this.size, this.#limits.min);
  }
}
