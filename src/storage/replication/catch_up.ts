/** The reading and sending of a catch-up. The state machine decides on its phases. */
import { encodeWriteBatch, WriteBatchBuilder } from '../../lib/model/index.ts';
import type { ShardStore } from '../tsdb/index.ts';
import { frameOf } from './frames.ts';
import type { CatchUp, CatchUpResult, Follower } from './machine/state.ts';
import type { Delivery } from './peer_link.ts';
import type { ReplicaPeer } from './replica_peer.ts';
import { retrying } from './sent_blocks.ts';

const pageBytes = 1 << 20;
/** Few enough for a busy replica to store within its deadline. */
const batchSamples = 5_000;

/**
 * `lastDeletion` is the store's at the call. Samples written after a later deletion reach the follower as records.
 * Rejects when the store cannot be read.
 */
export async function runCatchUp(
  store: ShardStore,
  follower: Follower,
  { phase, sequence }: CatchUp,
  peer: ReplicaPeer,
  lastDeletion: number,
): Promise<CatchUpResult> {
  const { lastSequence } = store;
  if (phase === 'probe') return peer.link.send(frameOf(follower, 'begin'));
  if (phase === 'copy') return copyShard(store, follower, peer, lastDeletion);
  const page = await store.recordsSince(sequence, pageBytes);
  if (page === undefined) return 'gone';
  const { records, throughSequence } = page;
  const pageLength = records.reduce((sum, { length }) => sum + length, 0);
  await peer.budget(follower, { records: records.length, bytes: pageLength });
  if (follower.isClosed) return 'lost';
  const delivery = await peer.link.sendAll(
    records.map((bytes) => frameOf(follower, 'record', bytes, lastDeletion)),
  );
  return delivery === 'ok' ? { throughSequence, isAtEnd: throughSequence >= lastSequence } : delivery;
}

/** An interrupted copy resumes, because the follower skips the blocks that it has. */
async function copyShard(
  store: ShardStore,
  follower: Follower,
  peer: ReplicaPeer,
  lastDeletion: number,
): Promise<Delivery> {
  const isOver = (): boolean => follower.isClosed;
  for await (const part of store.copy(batchSamples)) {
    let delivery: Delivery;
    if ('head' in part) delivery = await peer.sendBlock(follower, part, isOver);
    else {
      const frame = {
        ...frameOf(follower, 'batch', peer.compress(encodeWriteBatch(part)), lastDeletion),
        dataEpoch: part.epoch,
      };
      await peer.budget(follower, { samples: part.refs.length, bytes: frame.bytes.length });
      delivery = await retrying(() => peer.link.send(frame), peer.clock, isOver);
    }
    if (delivery !== 'ok' && delivery !== 'hasBlock') return delivery;
  }
  return store.metadata().size === 0
    ? 'ok'
    : retrying(() => sendMetadata(store, follower, peer), peer.clock, isOver);
}

/** A stream would bring the metadata and notes too, but the follower may become the owner before any record starts one. */
function sendMetadata(store: ShardStore, follower: Follower, { link }: ReplicaPeer): Promise<Delivery> {
  const batch = { ...new WriteBatchBuilder().finish(), metadata: [...store.metadata().values()] };
  return link.send(frameOf(follower, 'batch', encodeWriteBatch(batch)));
}
