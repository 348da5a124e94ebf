/**
 * Warns when a deletion may remove samples that were written after it: it reaches a node that has accepted writes without a quorum,
 * or a recovery had lost it.
 */
import { type Clock, type Logger, Problems, type Registry } from '../../lib/base/index.ts';
import type { ClusterView, HostedShards } from '../shards/index.ts';
import { formatRange } from '../tsdb/index.ts';

const shownMs = 3_600_000;
const listedMax = 20;

interface Deps {
  readonly view: ClusterView;
  readonly hosted: Pick<HostedShards, 'hosted' | 'store'>;
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
}

export function watchLateDeletions({ view, hosted, clock, log, registry }: Deps): void {
  const code = 'deletion_applied_late';
  let late: { readonly message: string; readonly untilMs: number }[] = [];
  let warnedThrough = 0;
  Problems.of(registry).watch(() =>
    late
      .filter(({ untilMs }) => clock.monotonicMs() < untilMs)
      .map(({ message }) => ({ code, severity: 'warning', message })),
  );
  // This runs before the shards' actors hear of the update.
  view.onUpdate(() => {
    const { deletions } = view.state;
    if (deletions === undefined) return;
    const stores = hosted.hosted
      .flatMap((shard) => hosted.store(shard) ?? [])
      .filter((store) => store.stats().samples > 0);
    const applied = Math.max(warnedThrough, Math.min(...stores.map(({ lastDeletion }) => lastDeletion)));
    for (const { selectors, fromMs, toMs, formerNumbers } of view.deletions.entriesAfter(applied)) {
      if (formerNumbers === undefined && !view.isUnlisted) continue;
      const when =
        formerNumbers === undefined
          ? 'without a quorum'
          : 'before a returning node brought the deletion back';
      const range = formatRange([{ fromMs: Math.max(0, fromMs), toMs: Math.max(0, toMs) }]);
      const message = `The deletion of ${selectors.join(', ')} (${range}) also removes any samples of that range that this node accepted ${when}`;
      log.warn({ problem: code }, message);
      late = [...late, { message, untilMs: clock.monotonicMs() + shownMs }].slice(-listedMax);
    }
    warnedThrough = deletions.last;
  });
}
