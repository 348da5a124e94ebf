/** Batches for shards of this worker that came from another thread or node. */

import { type Clock, CodedError } from '../../lib/base/index.ts';
import type { ShardBatch } from '../../lib/rpc/index.ts';
import type { ClusterView, HostedShards } from '../shards/index.ts';
import { actorErrorCodes, decompressSamples, notOwnerError } from '../shards/index.ts';
import { type AppendOutcome, splitError } from '../tsdb/index.ts';
import type { Router } from './router.ts';
import { ReceivedBatches } from './sent_batches.ts';

export class ReceivedWrites {
  readonly #view: ClusterView;
  readonly #hosted: Pick<HostedShards, 'host' | 'isMine'>;
  readonly #router: Pick<Router, 'own'>;
  readonly #received: ReceivedBatches;

  constructor(
    view: ClusterView,
    hosted: Pick<HostedShards, 'host' | 'isMine'>,
    router: Pick<Router, 'own'>,
    clock: Clock,
  ) {
    this.#view = view;
    this.#hosted = hosted;
    this.#router = router;
    this.#received = new ReceivedBatches(clock);
  }

  /** To be called in the order in which they came. All batches of a request have the same `request`. Rejects with CodedError. */
  async append(
    one: ShardBatch,
    request: { readonly lastDeletion?: number; readonly deadlineMs?: number } = {},
  ): Promise<AppendOutcome> {
    const view = this.#view;
    const { shard, epoch, bypassOutOfOrder, placedSince } = one;
    const routedAtDeletion = request.lastDeletion ?? view.deletions.last;
    if (shard >= view.table.shards.length) {
      throw new CodedError(actorErrorCodes.unknownShard, `there is no shard ${shard} in this cluster`);
    }
    if (!view.owns(shard) || !this.#hosted.isMine(shard)) throw notOwnerError(shard, view.self);
    // Queries with this node's older placement rules would treat a series that now spans two shards as whole.
    if (placedSince > view.placedSince) {
      throw new CodedError(
        actorErrorCodes.unavailable,
        `${view.self} has not received the placement rules yet`,
      );
    }
    const received = this.#received.read(shard, decompressSamples(one.batch));
    // The choice between redundant senders needs the samples of both in one shard.
    if (received.hasSenders === true && placedSince < view.placedSince)
      throw new CodedError(actorErrorCodes.unavailable, 'the batch was split by former placement rules');
    const { splits } = view;
    const hosted = await this.#hosted.host(shard);
    if (!view.isAt(splits)) throw splitError();
    // Opening a shard takes a while, and the handoff would miss what a former owner accepted now.
    if (!view.owns(shard)) throw notOwnerError(shard, view.self);
    // Ordinary writes count under the ownership that holds now; handed-over data under the one it was written in.
    const underEpoch = bypassOutOfOrder ? epoch : view.sampleEpoch(shard);
    const { isPromised, lastDeletion } = one;
    const { batch, isRepeated, hasSenders = false, isRuleResult = false, isLate = false } = received;
    const own = {
      request,
      batch,
      encoded: received.encoded,
      isRepeated,
      hasSenders,
      isRuleResult,
      isLate,
      epoch: underEpoch,
      bypassOutOfOrder,
      isPromised,
      lastDeletion,
      routedAtDeletion,
    };
    const outcome = await this.#router.own.append(hosted, own, request.deadlineMs);
    if (outcome.limited > 0) received.limited?.(outcome.limited);
    // After a failure, the shard may still read the batch.
    received.release?.();
    return outcome;
  }
}
