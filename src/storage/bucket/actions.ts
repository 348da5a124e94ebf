/** The operator's commands. Any worker can run them, because each ends in one conditional commit. */

import type { BucketPointer } from '../../cluster/index.ts';
import { CodedError, errorText } from '../../lib/base/index.ts';
import type { BucketAction, BucketOutcome } from '../../lib/model/index.ts';
import type { BucketState } from '../shards/index.ts';
import { refusal } from './bucket_objects.ts';
import { isClaimed } from './bucket_state.ts';
import { adoptBucket } from './claim.ts';
import { ArchivedObjectError } from './client.ts';
import { assertSoleWriter } from './conflict.ts';
import { type ManifestEntry, parseName, spanOf } from './manifest.ts';
import type { BucketParts } from './parts.ts';
import { assertOneLocation, Revision } from './revision.ts';

type Amount = Omit<BucketPointer, 'revision' | 'manifest'>;

/** Rejects with CodedError: `bad_data` if the action is refused, and otherwise `unavailable`. */
export async function actOnBucket(parts: BucketParts, action: BucketAction): Promise<BucketOutcome> {
  try {
    return await run(parts, action);
  } catch (cause) {
    if (cause instanceof ArchivedObjectError) throw new CodedError('bad_data', cause.fault, { cause });
    const isRefused = cause instanceof CodedError && cause.code === 'bucket_refused';
    throw new CodedError(isRefused ? 'bad_data' : 'unavailable', errorText(cause), { cause });
  }
}

function outcomeOf(all: readonly Amount[]): BucketOutcome {
  const amounts = all.filter(({ blocks }) => blocks > 0);
  const { fromMs, toMs } = spanOf(amounts);
  const sum = (field: 'blocks' | 'bytes'): number => amounts.reduce((total, one) => total + one[field], 0);
  return { blocks: sum('blocks'), bytes: sum('bytes'), minTimeMs: fromMs, maxTimeMs: toMs };
}

async function run(parts: BucketParts, action: BucketAction): Promise<BucketOutcome> {
  const { settings, view, raft } = parts;
  if (settings.location === '') throw refusal('--storage.bucket.url is not set on this node');
  if (view.table.version === 0) throw new Error('the cluster has no shard table yet');
  if (action.type === 'adopt') {
    const { pointers, notes } = await adoptBucket(parts, action.isConfirmed);
    return { ...outcomeOf(pointers), notes };
  }
  const state = await raft.sync();
  if (state.claim === undefined || !isClaimed(state))
    throw new Error('the cluster has not claimed the bucket; see "torchring cluster status"');
  // Each action raises revisions, which would hide a conflict.
  await assertSoleWriter(parts, state);
  if (action.type === 'discard') return outcomeOf([await discard(parts, state, action.object)]);
  const isRecalling = action.type === 'recall';
  if (state.claim.isRecalling === isRecalling) return outcomeOf(state.pointers);
  if (isRecalling) assertRoomForRecall(state);
  const after = await raft.change({
    type: 'claim',
    claim: { ...state.claim, revision: state.claim.revision + 1, isRecalling },
  });
  if (after.claim?.isRecalling !== isRecalling)
    throw new Error('another command changed the bucket; try again');
  return outcomeOf(after.pointers);
}

function assertRoomForRecall({ nodes }: BucketState): void {
  const limited = [...nodes].flatMap(([id, { hasSizeLimit }]) => (hasSizeLimit ? [id] : []));
  if (limited.length > 0)
    throw refusal(
      `the retention size of ${limited.join(', ')} would delete recalled blocks; remove that limit first`,
    );
  if (new Set(Array.from(nodes.values(), ({ retentionMs }) => retentionMs)).size > 1)
    throw refusal(
      'the nodes have different retention times, so some would delete recalled blocks; make them equal first',
    );
}

/** Several shards have the block if it predates a split. */
async function discard(parts: BucketParts, state: BucketState, object: string): Promise<Amount> {
  const { objects } = parts;
  assertOneLocation(parts, state);
  const parsed = parseName(object);
  const found: { revision: Revision; entry: ManifestEntry; kept: ManifestEntry[] }[] = [];
  for (const [shard, { manifest, blocks }] of state.pointers.entries()) {
    if (parsed === undefined || shard % parsed.shards !== parsed.shard || blocks === 0) continue;
    const revision = new Revision(parts, state, shard);
    const { entries } = await objects.readManifest(manifest);
    const entry = entries.find(({ id }) => id === parsed.name);
    if (entry === undefined) continue;
    if ((await objects.faultOf(entry)) === undefined) throw refusal(`${object} is intact`);
    found.push({ revision, entry, kept: entries.filter((one) => one !== entry) });
  }
  if (found[0] === undefined) throw refusal(`no block of this cluster is stored in ${object}`);
  const shards = { numbers: found.map(({ revision }) => revision.origin.shard), of: state.pointers.length };
  // Comes first: without the manifest's entry, nothing shows that the samples existed.
  await parts.commitGap({ cause: 'damaged', ...spanOf(found.map(({ entry }) => entry)), shards });
  for (const { revision, kept } of found)
    if ((await revision.commit(kept)) === undefined)
      throw new Error(`shard ${revision.origin.shard} has changed meanwhile; try again`);
  return { ...found[0].entry, blocks: 1 };
}
