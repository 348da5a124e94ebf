/** Batches for shards of this worker that came from another thread or node. */

import { type Clock, CodedError } from '../../lib/base/index.ts';
import type { ChannelRequest, ShardBatch } from '../../lib/rpc/index.ts';
import type { ClusterView } from '../shards/index.ts';
import { actorErrorCodes, decompressSamples } from '../shards/index.ts';
import type { AppendOutcome } from '../tsdb/index.ts';
import { cacheBudget, type WorkerMemory } from './cache_budgets.ts';
import type { Router } from './router.ts';
import { decodeSentBatch } from './sent_batches.ts';
import { SeriesRefs } from './series_refs.ts';

export class ReceivedWrites {
  readonly refs: SeriesRefs;
  readonly #view: ClusterView;
  readonly #router: Pick<Router, 'own'>;

  constructor(view: ClusterView, router: Pick<Router, 'own'>, clock: Clock, memory?: WorkerMemory) {
    this.#view = view;
    this.#router = router;
    this.refs = new SeriesRefs(clock, () => cacheBudget('routed', this.refs.heldBytes, memory));
    view.onUpdate(() => this.refs.retain((shard) => view.owns(shard)));
  }

  /** To be called in the order in which they came. Rejects with CodedError. */
  async append(
    one: ShardBatch,
    request: Partial<Pick<ChannelRequest, 'lastDeletion' | 'deadlineMs' | 'splits'>> = {},
  ): Promise<AppendOutcome> {
    const view = this.#view;
    const { shard, placedSince } = one;
    if (shard >= view.table.shards.length) {
      throw new CodedError(actorErrorCodes.unknownShard, `there is no shard ${shard} in this cluster`);
    }
    const received = decodeSentBatch(shard, decompressSamples(one.batch), this.refs);
    const { kind, batch, encoded, isRepeated } = received;
    // The epoch is the one at the arrival, since any ownership of this node will do for the sender.
    const fence = {
      shard,
      epoch: view.sampleEpoch(shard),
      splits: request.splits ?? view.splits,
      placedSince,
      lastDeletion: one.lastDeletion ?? request.lastDeletion ?? view.deletions.last,
    };
    const epoch = one.bypassOutOfOrder ? one.epoch : undefined;
    const write = { kind, fence, batch, isRepeated, epoch, encoded };
    const outcome = await this.#router.own.append(write, request.deadlineMs);
    // After a failure, the shard may still read the batch.
    received.stored();
    return outcome;
  }
}
