/** Samples the waits of one thread's disk writes and links, with probes where real work does not show them. */
import { isNotable } from '../../cluster/index.ts';
import { type Clock, type TimedWrites, WaitGauge } from '../../lib/base/index.ts';

/** A notable wait has its link probed for this many further rounds. */
const watchedRounds = { each: 4, max: 30 } as const;
/** Under overload every link is slow, and probes only add to it. */
const probesPerRoundMax = 4;
/** A stream that carries this much in a round is busy with a move or a large result. */
const busyStreamBytes = 512 << 10;

export const probeDeadlineMs = 5_000;

export function sampleDisk(writes: TimedWrites, isWatched: boolean): number | undefined {
  const waitMs = writes.waits.take();
  if (isWatched || waitMs === undefined || isNotable('wal', waitMs)) writes.probe();
  return waitMs;
}

/** The way to one thread of another node. */
export interface Path {
  readonly node: string;
  readonly key: string;
  /** Whether it takes turns with the others at being probed without a reason. */
  readonly isInTurn: boolean;
  /** Describes the real requests on this path: the age of the oldest pending one, and the bytes carried so far. */
  readonly traffic?: { readonly waitingMs: number; readonly bytes: number } | undefined;
  probe(): Promise<unknown>;
}

interface Watched {
  readonly waits: WaitGauge;
  isProbing: boolean;
  isAnswered: boolean;
  roundsLeft: number;
  bytes: number;
}

/**
 * A real request that waits may be heavy, or be waiting for a third node. It therefore only causes probes, which queue
 * behind it in the same stream and need nothing but the link and the other thread.
 */
export class LinkProbes {
  readonly #clock: Clock;
  #watched = new Map<string, Watched>();
  #turn = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the node and the wait of each path that has a sample. Short of CPU, only an unanswered probe is pursued. */
  round(paths: readonly Path[], takesTurn: boolean, isShortOfCpu = false): [node: string, waitMs: number][] {
    const inTurn = takesTurn ? paths.filter(({ isInTurn }) => isInTurn) : [];
    const next = takesTurn ? inTurn[this.#turn++ % inTurn.length] : undefined;
    const before = this.#watched;
    const samples: [string, number][] = [];
    this.#watched = new Map();
    for (const path of paths) {
      const { waitingMs = 0, bytes = 0 } = path.traffic ?? {};
      const known = before.get(path.key);
      const waitMs = known && sampleOf(known, bytes);
      if (waitMs !== undefined) samples.push([path.node, waitMs]);
      const isSuspect = isShortOfCpu
        ? known?.isAnswered === false
        : isNotable('link', waitingMs) || (known?.roundsLeft ?? 0) > 0;
      if (path !== next && (!isSuspect || this.#watched.size >= probesPerRoundMax)) continue;
      const watched = known ?? {
        waits: new WaitGauge(this.#clock),
        isProbing: false,
        isAnswered: false,
        roundsLeft: 0,
        bytes,
      };
      this.#watched.set(path.key, watched);
      if (!watched.isProbing) void probe(path, watched);
    }
    return samples;
  }
}

function sampleOf(watched: Watched, bytes: number): number | undefined {
  const waitMs = watched.waits.take();
  const isBusy = bytes - watched.bytes >= busyStreamBytes;
  const change = isNotable('link', waitMs ?? 0) ? watchedRounds.each : -1;
  watched.roundsLeft = Math.max(0, Math.min(watched.roundsLeft + change, watchedRounds.max));
  watched.bytes = bytes;
  return isBusy ? undefined : waitMs;
}

async function probe(path: Path, watched: Watched): Promise<void> {
  watched.isProbing = true;
  watched.isAnswered = false;
  watched.waits.begin();
  watched.isAnswered = await path.probe().then(
    () => true,
    () => false,
  );
  // After a failure the wait goes on, until a later probe succeeds.
  if (watched.isAnswered) watched.waits.end();
  watched.isProbing = false;
}
