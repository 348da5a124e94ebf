/** Holds a worker's rules while any shard refuses samples because of a full disk. The shard's series would otherwise seem to have ended. */
import { holdMaxMs } from '../../alerts/rules/index.ts';
import type { Clock } from '../../lib/base/index.ts';
import { type ClusterView, fullOwners } from '../../storage/shards/index.ts';

type View = Pick<ClusterView, 'state' | 'onUpdate' | 'settleMs'>;

export class FullDisks {
  readonly #view: View;
  readonly #clock: Clock;
  #owners: readonly string[] = [];
  /** On the monotonic clock. */
  #sinceMs = 0;
  #alertsHeldUntilMs = 0;

  constructor(view: View, clock: Clock) {
    this.#view = view;
    this.#clock = clock;
    view.onUpdate(() => this.#follow());
  }

  #follow(): void {
    const { state, settleMs } = this.#view;
    const [wasFull, nowMs] = [this.#owners.length > 0, this.#clock.monotonicMs()];
    this.#owners = fullOwners(state.table, state.refusing ?? []);
    if (wasFull === this.#owners.length > 0) return;
    if (!wasFull) this.#sinceMs = nowMs;
    else {
      // The settle time is how long it takes until every target has new samples. Alerting rules wait twice that long,
      // because they may read recording rules, which must first have evaluated those samples.
      const untilMs = nowMs + Math.min(nowMs - this.#sinceMs, 2 * settleMs, holdMaxMs);
      this.#alertsHeldUntilMs = Math.max(this.#alertsHeldUntilMs, untilMs);
    }
  }

  /** Why rules of this type are held. Undefined if they may be evaluated. */
  holdReason(type: 'alerting' | 'recording'): string | undefined {
    if (this.#owners.length > 0) return `new samples are refused by ${this.#owners.join(', ')}`;
    const isHeld = type === 'alerting' && this.#clock.monotonicMs() < this.#alertsHeldUntilMs;
    return isHeld ? 'new samples were refused until a moment ago' : undefined;
  }
}
