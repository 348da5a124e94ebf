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
    for (const _ of index.sweep(shard)) yield;
    const [jobName, instanceName] = ['job', 'instance'].map((name) => index.pairs.symbols.find(name));
    // A series goes with its target unless its job has a rule, which spares decoding and hashing its labels.
    const byInstance = new Map<number, { readonly job: number; readonly slots: number[] }>();
    for (const [k, slot] of index.table.open(shard).slots.copy().entries()) {
      const job = this.#pairOf(slot, jobName);
      const instance = this.#pairOf(slot, instanceName);
      let target = byInstance.get(instance);
      if (target?.job !== job) {
        const labels = index.labels(slot);
        target = { job, slots: halfOf(labels, shard, split) === shard ? halves.kept : halves.moved };
        if (instance >= 0 && !split.rules.some((rule) => rule.job === labels.get('job')))
          byInstance.set(instance, target);
      }
      target.slots.push(slot);
      if (endsStep(k)) yield;
    }
    return halves;
  }

  /** As `HeadIndex.pairOf`, with the name's symbol looked up already. */
  #pairOf(slot: number, name: number | undefined): number {
    const { run, at, count } = this.#index.labelRun(slot);
    for (let k = at; k < at + count; k++)
      if (this.#index.pairs.nameSymbol(run[k] as number) === name) return run[k] as number;
    return -1;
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
