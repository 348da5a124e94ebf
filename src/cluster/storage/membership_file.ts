/**
 * A second copy of which Raft group the node belongs to. Without it, a node whose Raft log is damaged and that was started
 * without seeds would bootstrap a new cluster beside its old one.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { replaceFile } from '../../lib/disk/index.ts';
import type { BootstrapRecord } from '../raft/bootstrap_types.ts';
import { decodeBootstrap, encodeBootstrap } from '../raft/record_codec.ts';
import type { Persist, StoredRaft } from '../raft/types.ts';

const fileName = 'MEMBERSHIP.json';

export interface RaftMembership {
  readonly bootstrap: BootstrapRecord;
  /** Whether any other node has ever been a voter. */
  readonly hasPeers: boolean;
}

/** Whether the bootstrap record or this part of the log shows that the node was not always the only voter. */
export function showsPeers(
  { group, selfId }: BootstrapRecord,
  { snapshot, entries }: Persist | StoredRaft,
): boolean {
  const isShared = (voters: readonly string[] | undefined): boolean =>
    voters !== undefined && (voters.length !== 1 || voters[0] !== selfId);
  return [group, snapshot, ...entries].some((part) => isShared(part?.voters));
}

/** Undefined when the file is missing or damaged. */
export async function readMembership(path: string): Promise<RaftMembership | undefined> {
  try {
    const { birth, hasPeers } = JSON.parse(await readFile(join(path, fileName), 'utf8')) as Record<
      string,
      unknown
    >;
    return { bootstrap: decodeBootstrap(Buffer.from(String(birth), 'base64')), hasPeers: hasPeers !== false };
  } catch {
    return undefined;
  }
}

export function writeMembership(path: string, { bootstrap, hasPeers }: RaftMembership): Promise<void> {
  const text = JSON.stringify({
    birth: Buffer.from(encodeBootstrap(bootstrap)).toString('base64'),
    hasPeers,
  });
  return replaceFile(join(path, fileName), `${text}\n`);
}
