/** A peer channel that puts each request into a test's inbox, where the test responds to it. */
import type { ChannelRequest, ShardBatch } from '../../../lib/rpc/index.ts';
import type { ActorRef, ReplyTo } from '../../../lib/runtime/index.ts';
import type { AppendOutcome } from '../../tsdb/index.ts';
import type { PeerChannel } from '../peer_channel.ts';

type Responses = readonly Uint8Array[];

export type PeerCall = { readonly nodeId: string } & (
  | (ShardBatch & { readonly type: 'append'; readonly replyTo: ReplyTo<AppendOutcome> })
  | { readonly type: 'replicate'; readonly frames: Uint8Array; readonly replyTo: ReplyTo<Responses> }
  | (ChannelRequest & { readonly type: 'execute'; readonly replyTo: ReplyTo<Responses> })
);

export function inboxPeers(inbox: Pick<ActorRef<PeerCall>, 'ask'>): PeerChannel {
  const deadlineMs = 5_000;
  const peers: Pick<PeerChannel, 'append' | 'replicate' | 'execute'> = {
    append: (nodeId, write) =>
      inbox.ask(
        (replyTo) => ({ type: 'append', nodeId, ...write, batch: write.batch.slice(), replyTo }),
        deadlineMs,
      ),
    replicate: (nodeId, frames, encode) =>
      inbox.ask(
        (replyTo) => ({ type: 'replicate', nodeId, frames: encode(frames).slice(), replyTo }),
        deadlineMs,
      ),
    execute: (request) => inbox.ask((replyTo) => ({ type: 'execute', ...request, replyTo }), deadlineMs),
  };
  return peers as PeerChannel;
}
