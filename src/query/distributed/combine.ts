/**
 * Combines the partial aggregates of a node's workers, so that the coordinator merges one result per node and gets
 * each group once from each.
 */

import { inSlices } from '../../lib/base/index.ts';
import { graverFault } from '../../lib/model/index.ts';
import {
  decodePartialInSteps,
  encodePartialInSteps,
  mergePartials,
  type PartialAggregate,
} from '../promql/index.ts';
import { errorResponse, okResponseInSteps, openResponse, type Unreadable } from './response.ts';
import type { ShardRead } from './shard_reads.ts';

type Pacing = Parameters<typeof mergePartials>[2];

/** Reports the first of several failures. Rejects with what `pacing` throws. */
export async function combineResponses(
  responses: readonly Uint8Array[],
  pacing: Pacing,
): Promise<Uint8Array<ArrayBuffer>> {
  let merged: PartialAggregate | undefined;
  let unreadable: Unreadable | undefined;
  let reads: readonly ShardRead[] | undefined;
  for (const response of responses) {
    let partial: PartialAggregate;
    try {
      const opened = openResponse(response);
      unreadable = joined(unreadable, opened.unreadable);
      if (opened.reads !== undefined) reads = [...(reads ?? []), ...opened.reads];
      // That worker has no series for the fragment.
      if (opened.payload.length === 0) continue;
      partial = await inSlices(decodePartialInSteps(opened.payload, merged), pacing);
    } catch (error) {
      return errorResponse(error);
    }
    merged = merged === undefined ? partial : await mergePartials(merged, partial, pacing);
    if (pacing.due) await pacing.pause();
  }
  if (merged === undefined) throw new RangeError('there is no answer to combine');
  const encoded = await inSlices(encodePartialInSteps(merged), pacing);
  return inSlices(okResponseInSteps(encoded, unreadable, reads), pacing);
}

function joined(a: Unreadable | undefined, b: Unreadable | undefined): Unreadable | undefined {
  return a === undefined || b === undefined
    ? (a ?? b)
    : { ...graverFault(a, b), shards: [...a.shards, ...b.shards] };
}
