/** Divides the shards of a head for a split. Series only change their shard number; no sample is copied. */

import { assert, endsStep, type Steps } from '../../../lib/base/index.ts';
import { halfOf, type Split } from '../../../lib/model/index.ts';
import { HeadCut } from './head_cut.ts';
import type { HeadIndex } from './head_index.ts';
import type { HeadSamples } from './head_samples.ts';
import { pageMask } from './series_page.ts';
import { Cell, type ShardState } from './shard_table.ts';

export class HeadDivision {
  readonly #index: HeadIndex;
  readonly #samples: HeadSamples;

  constructor(index: HeadIndex, samples: HeadSamples) {
    this.#index = index;
    this.#samples = samples;
  }

  /** Changes nothing. Returns a function that divides all shards at once; no series may come or go before its call. */
  *plan(split: Split): Steps<() => void> {
    const halves = new Map<number, Halves>();
    for (const shard of this.#index.table.numbers()) halves.set(shard, yield* this.#halvesOf(shard, split));
    return () => {
      for (const [shard, slots] of halves) this.#divide(shard, shard + split.from, slots);
      this.#index.postings.forgetOrder();
    };
  }

  *#halvesOf(shard: number, split: Split): Steps<Halves> {
    const index = this.#index;
    const halves: Halves = { kept: [], moved: [] };
    // Adjacent series mostly have one target, which decides unless its job has a rule.
    let target = { job: -1, instance: -1, slots: halves.kept };
    for (const _ of index.sweep(shard)) yield;
    for (const [k, slot] of index.table.open(shard).slots.copy().entries()) {
      const job = index.pairOf(slot, 'job');
      const instance = index.pairOf(slot, 'instance');
      if (instance < 0 || instance !== target.instance || job !== target.job) {
        const labels = index.labels(slot);
        const hasRule = split.rules.some((rule) => rule.job === labels.get('job'));
        const slots = halfOf(labels, shard, split) === shard ? halves.kept : halves.moved;
        target = { job, instance: hasRule ? -1 : instance, slots };
      }
      target.slots.push(slot);
      if (endsStep(k)) yield;
    }
    return halves;
  }

  /** Both halves get a new state, which voids what was cached of the parent. */
  #divide(parent: number, child: number, { kept, moved }: Halves): void {
    const { table, series } = this.#index;
    const [former, floorMs] = [table.open(parent), table.get(parent, Cell.floorMs)];
    assert(
      former.slots.count === kept.length + moved.length,
      'split invariant violated: each series goes to one half',
    );
    table.close(parent);
    for (const slot of moved) {
      const { run, at, count } = this.#index.labelRun(slot);
      series.move(slot, child, run.subarray(at, at + count));
    }
    this.#fill(parent, kept, former, floorMs);
    this.#fill(child, moved, former, floorMs);
  }

  #fill(shard: number, slots: readonly number[], former: ShardState, floorMs: number): void {
    const { table, series } = this.#index;
    const state = table.open(shard);
    for (const [startMs, epochs] of former.blocks) state.blocks.set(startMs, new Set(epochs));
    if (former.cut !== undefined) state.cut = new HeadCut(shard, former.cut.floorMs, state);
    for (const slot of slots) {
      state.slots.add(slot, series.keyOf);
      table.add(shard, Cell.samples, this.#samples.chunks.size(series.page(slot), slot & pageMask));
    }
    for (const list of ['outOfOrder', 'frozen'] as const) {
      for (const [slot, samples] of former[list]) {
        if (series.page(slot).shard[slot & pageMask] !== shard) continue;
        state[list].set(slot, samples);
        table.add(shard, Cell.samples, samples.count);
      }
    }
    this.#samples.raiseFloor(shard, floorMs);
    table.staleTimes(shard);
  }
}

/** Slots. */
interface Halves {
  readonly kept: number[];
  readonly moved: number[];
}
