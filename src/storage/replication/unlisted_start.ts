/** Tells how old the samples can be that a worker has stored without a quorum. */
import { changedSince, type PastChangeList } from '../../lib/model/index.ts';
import type { ClusterView } from '../shards/index.ts';

/** Younger samples are not among the past changes. */
const presentMs = 5 * 60_000;
/** A write that is acknowledged without a quorum may have been stored this much earlier. */
const inFlightMs = 30_000;

interface Moment {
  readonly sequence: number;
  readonly atMs: number;
}

export class UnlistedStart {
  readonly #view: ClusterView;
  readonly #changes: PastChangeList;
  /** The last two of the moments at which the table listed everything. */
  #listed: readonly Moment[] = [];
  /** A recovery makes data of any age unlisted. */
  #generation: number | undefined;

  constructor(view: ClusterView, changes: PastChangeList) {
    this.#view = view;
    this.#changes = changes;
  }

  /** To be called about every second. */
  tick(nowMs: number): void {
    const { hasQuorum, isUnlisted, table, state } = this.#view;
    if (!hasQuorum || isUnlisted || table.version === 0) return;
    this.#generation = state.bucket?.generation;
    if (Math.abs(nowMs - (this.#listed.at(-1)?.atMs ?? 0)) >= inFlightMs)
      this.#listed = [...this.#listed.slice(-1), { sequence: this.#changes.sequence, atMs: nowMs }];
  }

  /** 0 if unknown. */
  get fromMs(): number {
    const [[moment], { isUnlisted, state }] = [this.#listed, this.#view];
    if (moment === undefined || !isUnlisted || state.bucket?.generation !== this.#generation) return 0;
    return Math.max(
      0,
      Math.floor(Math.min(moment.atMs - presentMs, changedSince(this.#changes, moment.sequence))),
    );
  }
}
