/** The order in which groups are flushed. Of those that are due, a storm delays only the groups that are like it. */
import { Heap } from '../../lib/base/index.ts';
import type { AggregationGroup } from './aggregation_group.ts';
import { FairQueue } from './fair_queue.ts';

interface Waiting {
  readonly group: AggregationGroup;
  readonly atMs: number;
  readonly order: number;
}

function laneOf({ route, alerts }: AggregationGroup): string[] {
  const [alert] = alerts.values();
  return [route.options.team?.id ?? alert?.consumer ?? '', route.id, alert?.labels.get('alertname') ?? ''];
}

export class FlushSchedule {
  readonly #waiting = new Heap<Waiting>((a, b) => (a.atMs - b.atMs || a.order - b.order) < 0);
  readonly #due = new FairQueue<AggregationGroup>();
  /** The `order` of each group's valid entry. */
  readonly #latest = new WeakMap<AggregationGroup, number>();
  #takenMs = 0;
  #order = 0;

  constructor(groups: Iterable<AggregationGroup> = []) {
    for (const group of groups) this.add(group);
  }

  get nextDueMs(): number | undefined {
    return this.#due.isEmpty ? this.#first()?.atMs : this.#takenMs;
  }

  /** Schedules one flush, at the group's `nextFlushMs`. */
  add(group: AggregationGroup): void {
    this.#latest.set(group, this.#order);
    this.#waiting.add({ group, atMs: group.nextFlushMs, order: this.#order++ });
  }

  /** Moves the group's next flush forward. */
  advance(group: AggregationGroup, atMs: number): void {
    if (group.nextFlushMs <= Math.max(atMs, this.#takenMs)) return;
    group.nextFlushMs = atMs;
    this.add(group);
  }

  takeDue(nowMs: number): AggregationGroup | undefined {
    this.#takenMs = nowMs;
    for (let next = this.#first(); next !== undefined && next.atMs <= nowMs; next = this.#first()) {
      this.#waiting.removeFirst();
      this.#due.add(next.group, laneOf(next.group));
    }
    let group = this.#due.take();
    while (group?.idle) group = this.#due.take();
    return group;
  }

  /** An idle group has left the dispatcher for good, and is dropped when its turn comes. */
  #first(): Waiting | undefined {
    const isVoid = ({ group, order }: Waiting): boolean => group.idle || this.#latest.get(group) !== order;
    while (this.#waiting.first !== undefined && isVoid(this.#waiting.first)) this.#waiting.removeFirst();
    return this.#waiting.first;
  }
}
