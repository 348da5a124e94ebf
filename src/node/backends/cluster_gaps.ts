/** The API's view of the known gaps, and the operator's changes to them. */
import { CodedError } from '../../lib/base/index.ts';
import { describeGap, gapId, hasShard, isLoss, withoutFilled } from '../../lib/model/index.ts';
import type { GapsBackend } from '../../server/api/index.ts';
import type { GapKeeper } from '../../services/gaps/index.ts';
import { committed } from './cluster_changes.ts';

export function gapsBackend(keeper: Pick<GapKeeper, 'list' | 'change'>, shardCount: number): GapsBackend {
  return {
    list: () =>
      keeper.list.map((gap) => ({
        id: gapId(gap),
        cause: gap.cause,
        description: describeGap(gap),
        lost: isLoss(gap),
        minTime: gap.fromMs,
        maxTime: gap.toMs,
        nodes: gap.nodes ?? [],
        shards: gap.shards ? [...Array(shardCount).keys()].filter((shard) => hasShard(gap, shard)) : null,
        series: gap.series ?? null,
      })),
    accept: (ids) =>
      committed(
        keeper.change((gaps) => {
          const unknown = ids.find((id) => !gaps.some((gap) => gapId(gap) === id));
          if (unknown !== undefined)
            throw new CodedError(
              'bad_data',
              `there is no gap ${unknown}; a gap gets a new ID when it changes`,
            );
          return gaps.filter((gap) => !ids.includes(gapId(gap)));
        }),
      ),
    fill: (range) => committed(keeper.change((gaps) => withoutFilled(gaps, range))),
  };
}
