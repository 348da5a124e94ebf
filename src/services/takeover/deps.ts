/** What a takeover needs from its node. */
import type { RuleGroupConfig } from '../../alerts/rules/index.ts';
import type { ClusterParts } from '../../cluster/index.ts';
import type { Clock, Logger } from '../../lib/base/index.ts';
import type { CapacityView } from '../../server/api/index.ts';
import type { GapKeeper } from '../gaps/index.ts';
import type { ImportThread } from './import_thread.ts';
import type { StateStore } from './state_store.ts';
import type { ThreadSettings } from './thread/messages.ts';

/** The configuration in force on this node. */
export interface OwnConfig {
  readonly groups: readonly RuleGroupConfig[];
  readonly intervalDefaultMs: number;
  readonly queryOffsetDefaultMs: number;
  /** Each is 0 without a limit. */
  readonly retentionMs: number;
  readonly retentionBytes: number;
  /** Neither a flag nor the configuration sets a retention. */
  readonly isDefaultRetention: boolean;
}

export interface OwnTarget {
  readonly scrapePool: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly health: string;
  /** Set if its series have other `job` or `instance` labels than the target. */
  readonly jobs?: readonly string[] | undefined;
  /** With `honor_labels`: whether `jobs` is known. */
  readonly isRead?: boolean | undefined;
}

export interface ImportDeps {
  readonly cluster: ClusterParts<'events' | 'members' | 'nodeId' | 'problems' | 'raft' | 'shards'>;
  readonly store: StateStore;
  readonly isShadow: boolean;
  readonly newThread: (use: Pick<ThreadSettings, 'isBulk'>) => Pick<ImportThread, 'run' | 'stop'>;
  /** Undefined until the node is configured. */
  readonly config: () => OwnConfig | undefined;
  /** Lists the targets of all nodes. Rejects if a node does not respond. */
  readonly targets: () => Promise<readonly OwnTarget[]>;
  /** The nodes that could not deliver an alert. */
  readonly withoutAlertmanager: () => Promise<readonly string[]>;
  readonly capacity: () => Promise<Pick<CapacityView, 'nodes'>>;
  readonly gaps: Pick<GapKeeper, 'change' | 'list'>;
  readonly clock: Clock;
  readonly log: Logger;
}
