import type { Labels, WriteBatch } from '../../../../lib/model/index.ts';
import type { HeadStore } from '../../memory/head_store.ts';
import type { SeriesQuotas } from './series_quotas.ts';
import { SampleVerdict } from './verdicts.ts';

/** Finding the groups of a sample's series costs far more than storing the sample. */
const meanStride = 256;

/** Estimates the samples that each group of a series limit stores, from one in every few hundred. */
export class SampleEstimate {
  readonly #head: HeadStore;
  readonly #quotas: SeriesQuotas;
  #skipped = meanStride / 2;
  #random = 1;

  constructor(head: HeadStore, quotas: SeriesQuotas) {
    this.#head = head;
    this.#quotas = quotas;
  }

  /** `refs` has the head's reference of each series of the batch. */
  note(batch: WriteBatch, refs: Int32Array, verdicts: Uint8Array | undefined): void {
    if (!this.#quotas.hasLimits) return;
    let at = this.#skipped;
    for (; at < batch.refs.length; at += this.#nextStride()) {
      if ((verdicts?.[at] ?? SampleVerdict.ok) !== SampleVerdict.ok) continue;
      const labels = this.#head.labelsOf(refs[batch.refs[at] as number] as number);
      this.#quotas.noteSamples(labels as Labels, meanStride);
    }
    this.#skipped = at - batch.refs.length;
  }

  /** The stride varies, because the batches of a target or sender repeat in cycles. */
  #nextStride(): number {
    this.#random = (this.#random * 48_271) % 2_147_483_647;
    return 1 + (this.#random % (2 * meanStride - 1));
  }
}
