/** Anti-entropy between two nodes: a digest, the members where it differs, and what the other side lacks of those. */
import { type Random, shuffle } from '../../lib/base/index.ts';
import { digestOf } from './digest.ts';
import type { MemberList } from './member_list.ts';
import { updatesPerStateMax } from './options.ts';
import { overrides } from './precedence.ts';
import type { GossipPacket, Member } from './types.ts';

export interface StateResponse {
  readonly buckets: readonly number[];
  readonly members: readonly Member[];
  /** Other buckets differ, too, and did not fit. */
  readonly more: boolean;
}

/** What is known here of the buckets in which the digests differ; undefined when they agree. */
export function respondToDigest(
  members: MemberList,
  theirs: readonly number[],
  random: Random,
): StateResponse | undefined {
  const own = digestOf(members.all());
  const differing = own.flatMap((hash, bucket) => (hash === theirs[bucket] ? [] : [bucket]));
  if (differing.length === 0) return undefined;
  const byBucket = members.byBucket();
  const buckets: number[] = [];
  const chosen: Member[] = [];
  for (const bucket of shuffle(differing, random)) {
    const content = byBucket.get(bucket) ?? [];
    if (buckets.length > 0 && chosen.length + content.length > updatesPerStateMax) continue;
    buckets.push(bucket);
    chosen.push(...content);
  }
  return { buckets, members: chosen, more: buckets.length < differing.length };
}

/** The updates that the sender of such a response lacks, as many as fit into one packet. */
export function lackingThere(
  members: MemberList,
  buckets: readonly number[],
  { updates }: GossipPacket,
): Member[] {
  const theirs = new Map(updates.map((update) => [update.meta.id, update]));
  const byBucket = members.byBucket();
  return buckets
    .flatMap((bucket) => byBucket.get(bucket) ?? [])
    .filter((member) => {
      const known = theirs.get(member.meta.id);
      return known === undefined || overrides(member, known);
    })
    .slice(0, updatesPerStateMax);
}
