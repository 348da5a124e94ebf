/** The messages about rule groups between the control thread and the workers. None carries the results of a query. */

import type { ReplaySpec } from '../../alerts/replay/index.ts';
import type {
  IdentifiedGroup,
  PostedAlert,
  RuleGroupOptions,
  SkippedTargets,
  ViewPart,
} from '../../alerts/rules/index.ts';
import type { RuleAuthority } from '../../alerts/state/index.ts';
import type { EntryUpdate, KeyedEntry, ShardFence } from '../../cluster/index.ts';
import type { Relabeler } from '../../collect/scrape/settings.ts';
import {
  type CallMessage,
  type LocalCall,
  localCall,
  type WorkerCall,
  workerCall,
} from '../../lib/calls/index.ts';
import type { ResponseMessage } from '../../query/serving/index.ts';
import type { RefusedSeries } from '../../storage/ingest/index.ts';
import type { QueryRecord } from '../query/query_accounting.ts';

/** RuleGroupOptions as plain data, with the settings of rule queries. */
export interface RuleOptions extends Omit<RuleGroupOptions, 'outgoing'> {
  readonly externalLabels: Readonly<Record<string, string>>;
  readonly externalUrl: string;
  readonly alertRelabeling: ConstructorParameters<typeof Relabeler>;
  readonly queryConcurrencyMax: number;
  readonly hasQueryLog: boolean;
  readonly hasOutOfOrderWindow: boolean;
  /** No group runs, because the cluster has yet to take over from Prometheus. */
  readonly isWaiting?: boolean;
}

export interface PlacedGroup extends IdentifiedGroup {
  readonly key: string;
}

export interface RuleSettings {
  /** All groups of the configuration, wherever they run. */
  readonly groups: readonly PlacedGroup[];
  readonly options: RuleOptions;
}

/** All that a worker needs to run its groups. Each assignment replaces the previous one. */
export interface RuleAssignment {
  /** Absent if the worker has them already. */
  readonly settings?: RuleSettings;
  /** The placement keys whose groups run in this worker, with their shards. */
  readonly keys: ReadonlyMap<string, number>;
  readonly authority: RuleAuthority;
  /** Changes when a new dispatcher needs all active alerts. */
  readonly resends: number;
}

/** Longer than the handlers' own deadlines. */
const slow = { deadlineMs: 10_000 };
/** Returns once the groups that belong elsewhere have stopped. */
export const assignRulesCall: LocalCall<RuleAssignment, void> = localCall('assignRules', slow);
/** The groups for the rules API, with IDs for `withLocalPaths`. */
export const rulesCall: WorkerCall<{ alerts: 'none' | 'parts' }, ViewPart> = workerCall('rules', slow);
/** A preview of rules, or a part of a backfill. */
export const replayCall: LocalCall<ReplaySpec, ResponseMessage> = localCall('replay');

interface ConfirmedTable {
  readonly version: number;
  /** Time since the table was last confirmed to be current. */
  readonly ageMs: number;
}

export const ruleSupportName = 'rule-support';

export type RuleSupportMessage = CallMessage | { readonly type: 'logQuery'; readonly record: QueryRecord };

type Updates = { updates: readonly EntryUpdate[]; fence: ShardFence };
type Alerts = { alerts: readonly PostedAlert[]; fence: ShardFence; consumer: string | undefined };

/** Takes namespaces. */
export const loadStateCall: LocalCall<readonly string[], KeyedEntry[]> = localCall('loadRuleState', slow);
export const commitStateCall: LocalCall<Updates, void> = localCall('commitRuleState', slow);
export const postAlertsCall: LocalCall<Alerts, number | undefined> = localCall('postAlerts', slow);
/** Returns undefined if the shard table may be out of date. */
export const confirmTableCall: LocalCall<void, ConfirmedTable | undefined> = localCall('confirmTable', slow);
/** The series of these metrics that any node refuses, and the targets whose scrapes any node skips. */
export const missingSamplesCall: LocalCall<
  readonly string[] | undefined,
  { refused: RefusedSeries[]; skipped: SkippedTargets[] }
> = localCall('missingSamples', slow);
