/** The options and dependencies of a rule group. Each part of a group picks the dependencies that it uses. */
import { type Clock, type Logger, type OnRefusal, Registry } from '../../lib/base/index.ts';
import type { KnownGap } from '../../lib/model/index.ts';
import { AlertMemory } from './alert_memory.ts';
import type { EvaluationContext } from './alerting_rule.ts';
import type { RuleGroupConfig } from './config.ts';
import { createRuleMetrics, type RuleMetrics } from './metrics.ts';
import type { MissingInputs } from './missing_inputs.ts';
import type { OutgoingOptions } from './outgoing.ts';
import type { BatchDeps } from './query_batches.ts';
import type { RestoreOptions } from './restore.ts';
import type { Rule } from './rule.ts';
import type { GroupSchedule } from './schedule.ts';
import { type SharedGroupState, unsharedState } from './shared_state.ts';
import type { StepInputs } from './step_inputs.ts';
import type { TakenOver } from './taken_over.ts';
import type {
  AlertSink,
  Appender,
  BatchQueryFunc,
  GroupQueryFunc,
  QueryResponse,
  SeriesReader,
  VectorSample,
} from './types.ts';

export interface RuleGroupOptions {
  /** Used where the group has no interval of its own. */
  readonly defaultIntervalMs: number;
  readonly defaultQueryOffsetMs: number;
  readonly resendDelayMs: number;
  readonly outgoing: OutgoingOptions;
  readonly restore: RestoreOptions;
  /** Set on a node with `--take-over`, once the cluster has taken over. */
  readonly takenOver?: TakenOver | undefined;
}

export const defaultResendDelayMs = 60_000;

/** What every group needs, on a node or in a rule test. */
interface CoreDeps {
  readonly query: GroupQueryFunc;
  readonly append: Appender;
  readonly sendAlerts: AlertSink;
  readonly clock: Clock;
  readonly log: Logger;
}

/** What only a node can provide. See `standaloneDeps`. */
interface NodeDeps
  extends Pick<BatchDeps, 'metricsRead'>,
    Pick<MissingInputs, 'missingSamples' | 'expressionsOf'>,
    Required<Pick<EvaluationContext, 'beginCharge'>> {
  /** Undefined if every query must run alone, as in a group that is confined to a tenant. */
  readonly queryBatch: BatchQueryFunc | undefined;
  /** Undefined without stored data. No alert is restored then. */
  readonly readSeries: SeriesReader | undefined;
  /** Undefined without stored data. Missed steps stay empty then. */
  readonly stepInputs: StepInputs | undefined;
  /**
   * Called when a rule's results for a step are stored. Marks stale the series that a predecessor has left behind: the
   * group itself marks only those that vanish between two of its own steps.
   */
  readonly onStored: (ruleIndex: number, timestampMs: number) => Promise<unknown> | undefined;
  readonly onRefusal: OnRefusal;
  /** The results of a query that it would also have with all data. `response` is its result, if the caller has run it. */
  readonly certainResults: (
    expr: string,
    timeMs: number,
    signal: AbortSignal,
    group: Parameters<GroupQueryFunc>[3],
    response?: QueryResponse,
  ) => Promise<readonly VectorSample[]>;
  /** When the rules last changed, or this node started. A rule may have been another before that. */
  readonly configuredAtMs: () => number;
  /** The reason why rules of this type lack recent samples although their queries are complete, if any. */
  readonly holdReason: (type: Rule['type']) => string | undefined;
  readonly alertMemory: AlertMemory;
  readonly reportGap: (gap: KnownGap) => void;
  readonly shared: SharedGroupState;
  readonly metrics: RuleMetrics;
}

export interface RuleGroupDeps extends CoreDeps, NodeDeps {}

/** For a group that runs outside a node, as in a rule test. It has no limits, no past and no missing data. */
export function standaloneDeps(): NodeDeps {
  return {
    queryBatch: undefined,
    readSeries: undefined,
    stepInputs: undefined,
    beginCharge: undefined,
    metricsRead: () => undefined,
    missingSamples: async () => ({ refused: [], skipped: [] }),
    expressionsOf: () => [],
    onStored: () => undefined,
    onRefusal: () => undefined,
    certainResults: async () => [],
    configuredAtMs: () => 0,
    holdReason: () => undefined,
    alertMemory: new AlertMemory(() => undefined),
    reportGap: () => undefined,
    shared: unsharedState,
    metrics: createRuleMetrics(new Registry()),
  };
}

/** The values that stay the same from a group's start until a reload replaces it. */
export interface GroupSetup {
  readonly config: RuleGroupConfig;
  readonly options: RuleGroupOptions;
  /** Names the group in metrics. */
  readonly key: string;
  readonly schedule: GroupSchedule;
  readonly queryOffsetMs: number;
  readonly rules: readonly Rule[];
}
