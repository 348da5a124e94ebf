/** The committed member list. Liveness comes from gossip instead. */
import type { ByteReader, ByteWriter } from '../../lib/base/index.ts';
import { type NodeRole, nodeRoles } from '../gossip/types.ts';
import type { ShardTable } from '../ring/shard_table.ts';

/**
 * A draining member gives its shards away, a drained one has none left. A forgotten one is not expected back: nobody
 * waits for its data.
 */
export const memberStatuses = ['active', 'draining', 'drained', 'forgotten'] as const;
export type MemberStatus = (typeof memberStatuses)[number];

/** What a member says about itself. */
export interface MemberFacts {
  readonly id: string;
  /** Empty when its operator names none. */
  readonly zone: string;
  readonly role: NodeRole;
}

export interface ControlMember extends MemberFacts {
  readonly status: MemberStatus;
}

/** What an operator can ask for; `drained` follows by itself. */
export const settableStatuses = ['active', 'draining', 'forgotten'] as const;
export type SettableStatus = (typeof settableStatuses)[number];

/** Why a member can't be given this status now; undefined when it can. */
export function refusalOf(
  { table, members }: { readonly table: ShardTable | undefined; readonly members: readonly ControlMember[] },
  nodeId: string,
  status: SettableStatus,
): string | undefined {
  const member = members.find(({ id }) => id === nodeId);
  if (member === undefined) return `the cluster has no member ${nodeId}`;
  if (status === 'draining') {
    if (member.status === 'forgotten') return `${nodeId} is forgotten: it has no shards`;
    const takesShards = ({ id, role, status: other }: ControlMember): boolean =>
      id !== nodeId && role === 'node' && other === 'active';
    if (!members.some(takesShards)) return `cannot drain ${nodeId}: no other node is active`;
  }
  if (status === 'forgotten') {
    const owned = table?.shards.filter(({ owner }) => owner === nodeId).length ?? 0;
    if (owned > 0) return `${nodeId} owns ${owned} shards: drain it first`;
  }
  return undefined;
}

/** Marks a draining member as drained once the table no longer names it. Returns the same array if nothing changes. */
export function withDrained(
  members: readonly ControlMember[],
  table: ShardTable | undefined,
): readonly ControlMember[] {
  const isLeaving = ({ status }: ControlMember): boolean => status === 'draining' || status === 'drained';
  if (!members.some(isLeaving)) return members;
  const named = new Set(
    table?.shards.flatMap((entry) => [...entry.replicas, ...entry.inSync, ...entry.holders]),
  );
  const statusOf = (member: ControlMember): MemberStatus => {
    if (!isLeaving(member)) return member.status;
    return named.has(member.id) ? 'draining' : 'drained';
  };
  if (members.every((member) => statusOf(member) === member.status)) return members;
  return members.map((member) => ({ ...member, status: statusOf(member) }));
}

/** Beyond this, a new member replaces a forgotten one; if there is none, it gets no shards. */
const membersMax = 5_000;

/** Merges `facts` into `known`, sorted by ID; new members are active. Returns the same array if nothing changes. */
export function withFacts(
  known: readonly ControlMember[],
  facts: readonly MemberFacts[],
): readonly ControlMember[] {
  const byId = new Map(known.map((member) => [member.id, member]));
  let isNews = false;
  for (const { id, zone, role } of facts) {
    const before = byId.get(id);
    if (before?.zone === zone && before.role === role) continue;
    if (before === undefined && byId.size >= membersMax) {
      const forgotten = known.find((member) => member.status === 'forgotten' && byId.has(member.id));
      if (forgotten === undefined) continue;
      byId.delete(forgotten.id);
    }
    isNews = true;
    byId.set(id, { id, zone, role, status: before?.status ?? 'active' });
  }
  return isNews ? [...byId.values()].sort((a, b) => (a.id < b.id ? -1 : 1)) : known;
}

/** Id, zone and role. */
export function writeFacts(writer: ByteWriter, { id, zone, role }: MemberFacts): void {
  writer.text(id);
  writer.text(zone);
  writer.u8(nodeRoles.indexOf(role));
}

/** Throws for a role that it does not know, and as ByteReader does at the end of the bytes. */
export function readFacts(reader: ByteReader): MemberFacts {
  return { id: reader.text(), zone: reader.text(), role: readChoice(reader, nodeRoles) };
}

/** One of `choices` by its place among them, in a byte. Throws when there are not so many. */
export function readChoice<T>(reader: ByteReader, choices: readonly T[]): T {
  const number = reader.u8();
  const choice = choices[number];
  if (choice === undefined) throw new Error(`number ${number} of ${choices.length}`);
  return choice;
}

/** What version 1 of the log and of snapshots knew of a member: its id. */
export function factsOfId(id: string): MemberFacts {
  return { id, zone: '', role: 'node' };
}
