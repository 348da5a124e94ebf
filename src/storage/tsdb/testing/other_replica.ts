/** Another replica of a shard, which has stored samples of its own and hands them over as blocks. */
import assert from 'node:assert/strict';
import type { BlockCopy } from '../block/copy/block_copy.ts';
import type { ShardStore } from '../shard/shard_store.ts';
import type { NaiveSample } from './naive_store.ts';
import { Sender } from './sample_sender.ts';
import { labelSets, type SampleSpec } from './shard_commands.ts';
import { copyShard } from './shard_copy.ts';

export interface OwnSamples {
  readonly epoch: number;
  readonly samples: readonly SampleSpec[];
}

export interface GivenSample extends NaiveSample {
  readonly epoch: number;
}

/** Has the `giver` store these, flush, join and hand them over; gives them all, also those that others have outdone. */
export async function giveBlocks(
  giver: ShardStore,
  taker: ShardStore,
  parts: readonly OwnSamples[],
  { nowMs, tickMs }: { readonly nowMs: number; readonly tickMs: number },
): Promise<GivenSample[]> {
  const sender = new Sender(labelSets);
  const given: GivenSample[] = [];
  for (const { epoch, samples } of parts) {
    await giver.append(sender.batch(samples, tickMs, true), { epoch, nowMs, bypassOutOfOrder: true });
    for (const sample of sender.samples(samples, tickMs)) given.push({ ...sample, epoch });
  }
  await giver.flushHead();
  await giver.maintain(nowMs);
  for await (const part of copyShard(giver)) {
    assert.ok('head' in part, 'all is sealed');
    await copyBlock(part, taker);
  }
  return given;
}

/** Has a store take a block that another gives. One that has to look at its disk first may want it to come again. */
export async function copyBlock(copy: BlockCopy, taker: ShardStore, isAgain = false): Promise<void> {
  const intake = await taker.receiveBlock(copy.head);
  if (intake === undefined) return;
  for await (const piece of copy.pieces()) await intake.put(piece);
  try {
    await intake.end();
  } catch (error) {
    if (isAgain || (error as { code?: string }).code !== 'window_unreadable') throw error;
    await copyBlock(copy, taker, true);
  }
}
