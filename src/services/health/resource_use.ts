/** How much a node gets done. A long wait beside much completed work is load, and beside little it is a fault. */

export interface ResourceUse {
  /** The CPU time of the calling thread so far. */
  cpuMs(): number;
  /** What the process has written to disks so far. */
  writtenBytes(): number;
}

const blockBytes = 512;

export const systemUse: ResourceUse = {
  cpuMs() {
    const { user, system } = process.threadCpuUsage();
    return (user + system) / 1000;
  },
  writtenBytes: () => process.resourceUsage().fsWrite * blockBytes,
};

const readingsMax = 8;

/** The growth of a counter for each millisecond, over its last readings. */
export class RecentRate {
  readonly #readings: { readonly value: number; readonly atMs: number }[] = [];

  next(value: number, atMs: number): number {
    if (this.#readings.push({ value, atMs }) > readingsMax) this.#readings.shift();
    // The highest rate up to now, so that the start of a load shows at once and its end lingers.
    return Math.max(...this.#readings.map((one) => (value - one.value) / Math.max(1, atMs - one.atMs)));
  }
}
