/** A replay of rules over stored history, as the control thread hands it to a worker. See docs/design/alerting.md. */
import type { Clock } from '../../lib/base/index.ts';
import type { RuleAuthor } from '../../lib/model/index.ts';
import type { Queries, QueryLimits } from '../../query/serving/index.ts';
import type { AlertmanagerConfig } from '../alertmanager/index.ts';
import type { Retention, RuleGroupConfig, RuleGroupOptions } from '../rules/index.ts';

/** Both ends are inclusive. */
export interface TimeRange {
  readonly startMs: number;
  readonly endMs: number;
}

export interface ReplaySpec extends TimeRange {
  readonly task: 'preview' | 'backfill';
  /** The text of a rule file. */
  readonly rules: string;
  readonly file: string;
  readonly namespace: string | undefined;
  /** For a backfill: the rule's index in the plan. If absent, the response is the plan. */
  readonly rule?: number | undefined;
  readonly author: RuleAuthor;
  readonly tenantLabel: string | undefined;
  readonly alertmanager: AlertmanagerConfig | undefined;
  readonly retention: Retention;
  readonly limits: QueryLimits;
  readonly isTableOld?: boolean;
}

export interface ReplayDeps {
  readonly queries: Pick<Queries, 'knownGaps' | 'run' | 'parse' | 'plannedReads' | 'select'>;
  /** The groups that the cluster runs. */
  readonly groups: readonly RuleGroupConfig[];
  readonly options: RuleGroupOptions;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}
