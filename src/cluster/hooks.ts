/** The events and read access that the cluster module offers to other modules. */

import type { EntryChanges } from './control/bounded_space.ts';
import type { EntrySpace, KeyedEntry } from './control/commands.ts';
import type { Member } from './gossip/types.ts';
import type { ShardTable } from './ring/shard_table.ts';

export interface ClusterHooks {
  /** Members, or what they say about themselves, changed. */
  onMembers?(members: readonly Member[]): void;
  onTable?(table: ShardTable): void;
  /** Undefined: no leader is heard of. */
  onLeader?(leader: string | undefined): void;
  /** The quorum was lost or restored, as seen by this node. */
  onFrozen?(frozen: boolean): void;
  /** This node began or ceased to lead, with all applied that was committed before. */
  onLeading?(leads: boolean): void;
  /** Entries of this space changed. */
  onEntries?(space: EntrySpace): void;
}

/** Read access to what the group remembers under keys. */
export interface KeyedEntries {
  get(key: string): KeyedEntry | undefined;
  entries(): Iterable<KeyedEntry>;
  changesSince?(mark: object | undefined): EntryChanges;
}
