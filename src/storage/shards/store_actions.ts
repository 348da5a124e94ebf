/** What the admin endpoints have every worker do: delete series, give the space of deletions back, copy the stores. */
import { parseSelector } from '../../query/promql/index.ts';
import type { HostedShards } from './hosted_shards.ts';
import type { StoreAction } from './messages.ts';

/** Rejects with QueryError on a selector that can't be read, and with what the stores say. */
export async function actOnStores(hosted: HostedShards, action: StoreAction): Promise<void> {
  switch (action.type) {
    case 'delete':
      return deleteSeries(hosted, action);
    case 'cleanTombstones':
      return hosted.maintain(true);
    case 'snapshot':
      return hosted.copyTo(action.path);
  }
}

async function deleteSeries(
  hosted: HostedShards,
  { selectors, fromMs, toMs }: Extract<StoreAction, { type: 'delete' }>,
): Promise<void> {
  const sets = selectors.map((text) => parseSelector(text));
  if (fromMs > toMs) return;
  await hosted.damage.whileDeleting(async () => {
    for (const shard of hosted.hosted) {
      for (const matchers of sets) await hosted.change(shard, { type: 'delete', matchers, fromMs, toMs });
    }
  });
  await hosted.damage.rememberDeletion({ selectors, fromMs, toMs });
}

/**
 * Damage may have undone a deletion, and the handoff would spread the deleted samples to the intact replicas. Only for
 * shards that another replica has in full: it restores what was written to a deleted range afterwards.
 */
export async function repeatDeletions(hosted: HostedShards, shards: ReadonlySet<number>): Promise<void> {
  for (const { integrity, shards: own } of hosted.damage.stores) {
    const deletions = ((await integrity.files.readNote('deletions')) ?? []).flatMap(
      ({ selectors, ...range }) => selectors.map((text) => ({ matchers: parseSelector(text), ...range })),
    );
    for (const store of own.flatMap((shard) => (shards.has(shard) && hosted.store(shard)) || [])) {
      for (const { matchers, fromMs, toMs } of deletions) {
        if ((await store.series(matchers, fromMs, toMs)).length === 0) continue;
        await hosted.change(store.shard, { type: 'delete', matchers, fromMs, toMs });
        // Until it is rewritten, a block counts as equal to the replica's and is not copied.
        await hosted.change(store.shard, { type: 'compact' });
      }
    }
  }
}
