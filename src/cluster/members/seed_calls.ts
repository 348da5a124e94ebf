/**
 * In a cluster that grew from one node, that node has no seeds. If it loses its disk, only a call from
 * another member can keep it from bootstrapping a new cluster. It therefore listens briefly at its start, and
 * the others call unreachable seeds at a shorter interval.
 */
import { type Clock, delay, type Logger, type Timer } from '../../lib/base/index.ts';
import { type ClusterOptions, seedsOf } from '../options.ts';

const callEveryMs = 200;
/** Counted from when the node listens, so most of it passes while its workers start. */
const founderListensMs = 4 * callEveryMs;

/**
 * Call once the node listens. The returned function resolves with whether the node must join a caller's
 * cluster.
 */
export function listenForCluster(
  options: ClusterOptions,
  { groupId }: { readonly groupId: string | undefined },
  admission: { readonly caller: string | undefined },
  { clock, log }: { readonly clock: Clock; readonly log: Logger },
): () => Promise<boolean> {
  if (groupId !== undefined || seedsOf(options) !== undefined || options.expect > 1) return async () => false;
  const listened = delay(clock, founderListensMs);
  return async () => {
    await listened;
    const { caller: from } = admission;
    if (from !== undefined) log.warn({ from }, 'A cluster is calling this node; joining it');
    return from !== undefined;
  };
}

export class SeedCalls {
  /** The seeds' addresses at the last resolution. */
  addresses: readonly string[] = [];
  readonly #clock: Clock;
  readonly #call: (address: string) => void;
  readonly #timers = new Map<string, Timer>();

  constructor(clock: Clock, call: (address: string) => void) {
    this.#clock = clock;
    this.#call = call;
  }

  callSoon(address: string): void {
    if (this.#timers.has(address) || !this.addresses.includes(address)) return;
    const timer = this.#clock.after(callEveryMs, () => {
      this.#timers.delete(address);
      this.#call(address);
    });
    this.#timers.set(address, timer);
  }

  stop(): void {
    this.addresses = [];
    for (const timer of this.#timers.values()) timer.cancel();
  }
}
