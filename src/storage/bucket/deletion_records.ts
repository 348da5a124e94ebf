/** A deletion reaches the manifests some time after its response. Its record in the bucket covers that time for a new claim. */
import { errorText } from '../../lib/base/index.ts';
import type { Deletion } from '../shards/index.ts';
import { movedBeforeMs } from '../tsdb/index.ts';
import { shortestAfterMs } from './bucket_state.ts';
import { assertSoleWriter } from './conflict.ts';
import { deletionsFolder, type ManifestEntry } from './manifest.ts';
import type { BucketParts } from './parts.ts';

export interface DeletionRecord extends Deletion {
  readonly clusterId: string;
  readonly number: number;
}

const overlap = (a: Deletion, b: Pick<Deletion, 'fromMs' | 'toMs'>): boolean =>
  a.fromMs <= b.toMs && a.toMs >= b.fromMs;

export const isInRaft = ({ view }: BucketParts, number: number): boolean =>
  view.deletions.entriesAfter(number - 1)[0]?.number === number;

/** Does nothing if the deletion cannot affect a block that is in the bucket or on its way there. */
export async function recordDeletion(parts: BucketParts, number: number): Promise<void> {
  const { view, objects, clock, settings } = parts;
  const [state, [deletion]] = [view.state.bucket, view.deletions.entriesAfter(number - 1)];
  if (state?.claim === undefined || deletion?.number !== number) return;
  const mayBeMoving =
    settings.location !== '' &&
    !state.claim.isRecalling &&
    deletion.fromMs < movedBeforeMs(clock.nowMs(), shortestAfterMs(state, settings.afterMs));
  if (!mayBeMoving && !state.pointers.some((one) => one.blocks > 0 && overlap(deletion, one))) return;
  const record: DeletionRecord = { ...deletion, clusterId: view.clusterId };
  try {
    await assertSoleWriter(parts, state);
    await objects.writeRecord(`${deletionsFolder}/${number}`, record);
  } catch (cause) {
    throw new Error(
      `the samples are hidden, but the bucket gets the deletion only once it can be written: ${errorText(cause)}`,
      { cause },
    );
  }
}

const listRecords = async ({ objects }: BucketParts): Promise<string[]> =>
  (await objects.client.list(deletionsFolder)).filter((key) => /^\w+\/\d+$/.test(key));

export async function readDeletionRecords(parts: BucketParts): Promise<DeletionRecord[]> {
  const records: DeletionRecord[] = [];
  for (const key of await listRecords(parts))
    records.push(await parts.objects.readRecord<DeletionRecord>(key));
  return records;
}

/** The keys of the records that have expired in the Raft group, or that were left by an earlier one. */
export async function obsoleteRecords(parts: BucketParts): Promise<string[]> {
  const keys = await listRecords(parts);
  if (keys.length === 0 || (await parts.raft.sync()).lastDeletion > parts.view.deletions.last) return [];
  return keys.filter((key) => !isInRaft(parts, Number(key.split('/')[1])));
}

/** The records must be of the cluster that wrote the entry. */
export function withDeletions(entry: ManifestEntry, records: readonly DeletionRecord[]): ManifestEntry {
  const unseen = records
    .filter((one) => one.number > entry.lastDeletion && overlap(one, entry))
    .map(({ selectors, fromMs, toMs }) => ({ selectors, fromMs, toMs }));
  return { ...entry, deletions: [...entry.deletions, ...unseen] };
}
