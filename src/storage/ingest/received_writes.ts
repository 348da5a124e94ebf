/** Batches for shards of this worker that came from another thread or node. */

import { type Clock, CodedError } from '../../lib/base/index.ts';
import type { ChannelRequest, ShardBatch } from '../../lib/rpc/index.ts';
import type { ClusterView } from '../shards/index.ts';
import { actorErrorCodes, decompressSamples } from '../shards/index.ts';
import type { AppendOutcome } from '../tsdb/index.ts';
import type { Router } from './router.ts';
import { kindOf, ReceivedBatches } from './sent_batches.ts';

export class ReceivedWrites {
  readonly #view: ClusterView;
  readonly #router: Pick<Router, 'own'>;
  readonly #received: ReceivedBatches;

  constructor(view: ClusterView, router: Pick<Router, 'own'>, clock: Clock) {
    this.#view = view;
    this.#router = router;
    this.#received = new ReceivedBatches(clock);
  }

  /** To be called in the order in which they came. All batches of a request have the same `request`. Rejects with CodedError. */
  async append(
    one: ShardBatch,
    request: Partial<Pick<ChannelRequest, 'lastDeletion' | 'deadlineMs' | 'splits'>> = {},
  ): Promise<AppendOutcome> {
    const view = this.#view;
    const { shard, placedSince } = one;
    if (shard >= view.table.shards.length) {
      throw new CodedError(actorErrorCodes.unknownShard, `there is no shard ${shard} in this cluster`);
    }
    const received = this.#received.read(shard, decompressSamples(one.batch));
    const { batch, encoded, isRepeated } = received;
    // The epoch is the one at the arrival, since any ownership of this node will do for the sender.
    const fence = {
      shard,
      epoch: view.sampleEpoch(shard),
      splits: request.splits ?? view.splits,
      placedSince,
      lastDeletion: one.lastDeletion ?? request.lastDeletion ?? view.deletions.last,
    };
    const epoch = one.bypassOutOfOrder ? one.epoch : undefined;
    const write = { kind: kindOf(one, received), fence, batch, isRepeated, epoch, encoded };
    const outcome = await this.#router.own.append(write, request, request.deadlineMs);
    if (outcome.limited > 0) received.limited?.(outcome.limited);
    // After a failure, the shard may still read the batch.
    received.release?.();
    return outcome;
  }
}
