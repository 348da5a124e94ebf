/**
 * Keeps the destinations that this node fails to reach although peers reach them. The node goes on trying
 * them after their work has moved, so the evidence does not depend on who owns what.
 */
import type { Unreached } from '../../cluster/index.ts';
import type { Clock, Destination, OutsideWork, Problem } from '../../lib/base/index.ts';
import type { Opinion, Trial, Trials } from './trials.ts';

export type Suspect = Destination & Trial;

const repeatMs = { own: 5_000, peers: 60_000 } as const;
const findingsMax = 18;
/** Keeps a report within one network packet. */
const reportedBytesMax = 400;
const textLengthMax = 300;

interface Deps {
  readonly nodeId: string;
  readonly trials: Trials;
  /** The few nodes to ask. */
  readonly peers: () => readonly string[];
  readonly clock: Clock;
}

interface Finding extends Opinion {
  readonly suspect: Suspect;
  readonly failure: string;
  readonly triedMs: number;
}

const keyOf = ({ kind, name }: Trial): string => `${kind} ${name}`;

export class SecondOpinions {
  readonly #deps: Deps;
  readonly #findings = new Map<string, Finding>();
  /** When the peers were asked about each destination, within `repeatMs.peers`. */
  readonly #askedMs = new Map<string, number>();
  readonly #running = new Set<string>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Groups that few peers reach come first: they tell the leader which nodes it must not demote. */
  get unreached(): Unreached[] {
    const groups = [...Map.groupBy(this.#findings.values(), ({ reachedBy }) => reachedBy.join()).values()]
      .map((group) => ({ count: group.length, reachedBy: group[0]?.reachedBy ?? [] }))
      .sort((a, b) => a.reachedBy.length - b.reachedBy.length);
    while (groups.length > 1 && Buffer.byteLength(JSON.stringify(groups)) > reportedBytesMax) groups.pop();
    return groups;
  }

  problems(): Problem[] {
    return [...this.#findings.values()].map(({ suspect, reachedBy, failure }) => ({
      code: 'destination_unreachable',
      severity: 'warning',
      message: `${this.#deps.nodeId} cannot reach ${suspect.title.slice(0, textLengthMax)}, which responds to ${reachedBy.join(', ')}: ${failure.slice(0, textLengthMax)}`,
    }));
  }

  round(suspects: readonly Suspect[]): void {
    const nowMs = this.#deps.clock.monotonicMs();
    for (const [key, atMs] of this.#askedMs) if (nowMs - atMs >= repeatMs.peers) this.#askedMs.delete(key);
    for (const known of this.#findings.values())
      if (nowMs - known.triedMs >= repeatMs.own) void this.#update(known.suspect, () => this.#repeat(known));
    const unasked = suspects.filter(
      (one) => !this.#askedMs.has(keyOf(one)) && !this.#findings.has(keyOf(one)),
    );
    for (const [suspect] of Map.groupBy(unasked, ({ kind }) => kind).values())
      if (suspect !== undefined && this.#findings.size < findingsMax)
        void this.#update(suspect, () => this.#examine(suspect));
  }

  async #update(suspect: Suspect, find: () => Promise<Finding | undefined>): Promise<void> {
    const key = keyOf(suspect);
    if (this.#running.has(key)) return;
    this.#running.add(key);
    const found = await find();
    this.#running.delete(key);
    if (found !== undefined) this.#findings.set(key, found);
    else if (this.#findings.delete(key)) this.#askedMs.delete(key);
  }

  async #examine(suspect: Suspect): Promise<Finding | undefined> {
    const { trials, clock } = this.#deps;
    const opinion = await this.#ask(suspect);
    if (opinion === undefined) return undefined;
    const failure = await trials.confirmedFailure(suspect, opinion);
    return failure === undefined ? undefined : { ...opinion, suspect, failure, triedMs: clock.monotonicMs() };
  }

  /** One missed response does not end a finding, or the node would get back work that it cannot do. */
  async #repeat(known: Finding): Promise<Finding | undefined> {
    const { trials, clock } = this.#deps;
    const { suspect, limitMs } = known;
    const failure = await trials.ownFailure(suspect, limitMs);
    if (failure === undefined) return undefined;
    const opinion = this.#askedMs.has(keyOf(suspect))
      ? known
      : ((await this.#ask(suspect)) ?? (await this.#ask(suspect)));
    return opinion && { ...opinion, suspect, failure, triedMs: clock.monotonicMs() };
  }

  #ask(suspect: Suspect): Promise<Opinion | undefined> {
    const { trials, peers, clock } = this.#deps;
    this.#askedMs.set(keyOf(suspect), clock.monotonicMs());
    return trials.opinionOf(peers(), suspect);
  }
}

export type WorkByKind = { readonly [Kind in Trial['kind']]?: OutsideWork };

export const suspectsOf = (work: WorkByKind): Suspect[] =>
  Object.entries(work).flatMap(([kind, one]) =>
    one.failing().map((failing) => ({ ...failing, kind: kind as Trial['kind'] })),
  );
