/** What one node believes about all members, itself included, and how claims change it. */
import { type Random, shuffle } from '../../lib/base/index.ts';
import { bucketOf } from './digest.ts';
import { membersMax } from './options.ts';
import { overrides } from './precedence.ts';
import { isLiving, type Member, type MemberState, type MemberUpdate } from './types.ts';

export class MemberList {
  readonly #selfId: string;
  readonly #random: Random;
  readonly #members = new Map<string, Member>();
  /** Made anew after a change; its order means nothing. */
  #living: Member[] | undefined;
  #gone: Member[] | undefined;
  /** Ids in the order of the coming probes; every member once per round (SWIM, section 4.3). */
  #round: string[] = [];

  constructor(selfId: string, random: Random) {
    this.#selfId = selfId;
    this.#random = random;
  }

  get(id: string): Member | undefined {
    return this.#members.get(id);
  }

  /** Everyone, those who are gone included. */
  all(): Iterable<Member> {
    return this.#members.values();
  }

  /** Alive and suspect members, this node included. */
  living(): readonly Member[] {
    return this.#livingInAnyOrder();
  }

  #livingInAnyOrder(): Member[] {
    this.#living ??= [...this.#members.values()].filter(({ state }) => isLiving(state));
    return this.#living;
  }

  /** Whoever is dead, left, or was forgotten. */
  gone(): readonly Member[] {
    this.#gone ??= [...this.#members.values()].filter(({ state }) => !isLiving(state));
    return this.#gone;
  }

  /** The members of each bucket of a digest. */
  byBucket(): Map<number, Member[]> {
    return Map.groupBy(this.#members.values(), ({ meta }) => bucketOf(meta.id));
  }

  /** Takes the claim when it outranks what is known; returns the member as it is now, or undefined. */
  apply(
    update: MemberUpdate,
    nowMs: number,
  ): { member: Member; previous: MemberState | undefined } | undefined {
    const known = this.#members.get(update.meta.id);
    if (known !== undefined && !overrides(update, known)) return undefined;
    if (known === undefined && this.#members.size >= membersMax && !this.#evict()) return undefined;
    const { meta, state, incarnation, ageMs } = update;
    const member = { meta, state, incarnation, sinceMs: nowMs - ageMs };
    this.#members.set(meta.id, member);
    this.#living = undefined;
    this.#gone = undefined;
    return { member, previous: known?.state };
  }

  /** Up to `count` random living members but this one and `except`. */
  sample(count: number, except: string): Member[] {
    const living = this.#livingInAnyOrder();
    const chosen: Member[] = [];
    for (let at = 0; at < living.length && chosen.length < count; at++) {
      const other = at + this.#random.below(living.length - at);
      const member = living[other] as Member;
      living[other] = living[at] as Member;
      living[at] = member;
      if (member.meta.id !== this.#selfId && member.meta.id !== except) chosen.push(member);
    }
    return chosen;
  }

  /** A random member that is dead but did not leave. */
  randomDead(): Member | undefined {
    const dead = this.gone().filter(({ state }) => state === 'dead');
    return dead[this.#random.below(Math.max(1, dead.length))];
  }

  /** The next member to probe. */
  nextProbe(): Member | undefined {
    for (let round = 0; round < 2; round++) {
      for (let id = this.#round.pop(); id !== undefined; id = this.#round.pop()) {
        const member = this.#members.get(id);
        if (member !== undefined && isLiving(member.state)) return member;
      }
      const others = this.living().filter(({ meta }) => meta.id !== this.#selfId);
      this.#round = shuffle(
        others.map(({ meta }) => meta.id),
        this.#random,
      );
    }
    return undefined;
  }

  /** Drops members that have been dead or left for `afterMs`. */
  reap(nowMs: number, afterMs: number): void {
    const due = this.gone().filter(({ sinceMs }) => sinceMs + afterMs <= nowMs);
    if (due.length === 0) return;
    for (const { meta } of due) this.#members.delete(meta.id);
    this.#gone = undefined;
  }

  /** Makes room by dropping one that is gone; false when all are living. */
  #evict(): boolean {
    for (const [id, { state }] of this.#members) {
      if (isLiving(state)) continue;
      this.#members.delete(id);
      return true;
    }
    return false;
  }
}
