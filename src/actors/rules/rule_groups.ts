/** The rule groups of one worker: starts, reconfigures and stops a RuleGroupActor for each group that is assigned to it. */

import {
  alertsForStateMetric,
  alertsMetric,
  createRuleMetrics,
  endedOnPrometheus,
  familyOf,
  type GroupListing,
  isRenewing,
  RuleGroup,
  type RuleGroupConfig,
  type RuleGroupDeps,
  type RuleGroupOptions,
  type RuleMetrics,
  ruleGroupKey,
  ruleProblems,
  type StepInputs,
  scheduleOf,
  type ViewPart,
  viewParts,
} from '../../alerts/rules/index.ts';
import {
  ReplicatedRuleState,
  type RuleAuthority,
  type RuleStateDeps,
  RuleStateKeys,
} from '../../alerts/state/index.ts';
import {
  type GroupOutput,
  ruleWriters,
  type Staleness,
  type WriterLease,
} from '../../collect/staleness/index.ts';
import {
  type Clock,
  CodedError,
  type Logger,
  Problems,
  type Registry,
  refusalReporter,
} from '../../lib/base/index.ts';
import { type CallHandlers, callThread, type Thread } from '../../lib/calls/index.ts';
import { Labels } from '../../lib/model/index.ts';
import type { ActorRef, ActorSystem } from '../../lib/runtime/index.ts';
import type { Queries } from '../../query/serving/index.ts';
import { activityCall } from '../query/calls.ts';
import { resolveDeletedRules } from './deleted_rules.ts';
import { groupOptions } from './group_options.ts';
import {
  assignRulesCall,
  commitStateCall,
  loadStateCall,
  type PlacedGroup,
  postAlertsCall,
  type RuleAssignment,
  type RuleOptions,
  type RuleSettings,
  rulesCall,
} from './messages.ts';
import { type RuleGroupActorDeps, type RuleGroupMessage, ruleGroupProps } from './rule_group_actor.ts';
import type { RuleSources } from './rule_sources.ts';
import { StartTicks } from './start_ticks.ts';

const viewDeadlineMs = 4_000;

export interface RuleGroupsDeps {
  readonly nodeId: string;
  readonly calls: CallHandlers;
  readonly system: ActorSystem;
  readonly support: Thread;
  readonly view?: { readonly hasOthers: boolean };
  readonly sources: Pick<RuleSources, 'within' | 'configure' | 'activity' | 'plannedReads'>;
  readonly staleness: Pick<Staleness, 'open' | 'setRules'>;
  readonly queries?: Pick<Queries, 'gaps'>;
  readonly reportGap?: RuleGroupDeps['reportGap'];
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
}

/** The configuration that a group's actor runs with, or is about to. */
interface Slot {
  /** The shard whose owner runs the group. A split changes it. */
  shard: number;
  group: PlacedGroup;
  options: RuleGroupOptions;
  /** One for each rule. */
  leases?: readonly WriterLease[];
  /** The RuleGroup that the actor created most recently. */
  current?: RuleGroup;
  /** Call when `current` has stopped, or is about to be replaced. */
  onEnded?: () => void;
}

interface Running {
  readonly slot: Slot;
  readonly actor: ActorRef<RuleGroupMessage>;
}

const nameOf = ({ config }: PlacedGroup): string => ruleGroupKey(config.file, config.name);

const metricsOf = ({ record, alert, expr }: RuleGroupConfig['rules'][number]) =>
  (record === '' ? [alertsMetric, alertsForStateMetric] : [record]).map((metric) => ({
    metric,
    alert,
    expr,
  }));

export class RuleGroups {
  readonly #deps: RuleGroupsDeps;
  readonly #ticks: StartTicks;
  readonly #metrics: RuleMetrics;
  /** By file and name, as is `#configured`. */
  readonly #running = new Map<string, Running>();
  #configured = new Map<string, PlacedGroup>();
  #byRecord = new Map<string, RuleGroupConfig['rules']>();
  #byFamily = new Map<string, PlacedGroup[]>();
  #shared: (Pick<Slot, 'options'> & { readonly text: string }) | undefined;
  #authority: RuleAuthority = { epochs: [], hasQuorum: false, mayActAlone: false, hasOtherMembers: false };
  #hasOpenGaps: StepInputs['hasOpenGaps'] = () => true;
  /** On the monotonic clock. A node is configured once it has joined its cluster. */
  #configuredSinceMs = Number.POSITIVE_INFINITY;
  /** On the monotonic clock: the last change of the configuration. */
  #configuredAtMs = Number.POSITIVE_INFINITY;
  #resends = 0;
  #started = 0;

  constructor(deps: RuleGroupsDeps) {
    this.#deps = deps;
    this.#ticks = new StartTicks(deps.clock, () => deps.view?.hasOthers === true);
    this.#metrics = createRuleMetrics(deps.registry);
    deps.calls.handle(assignRulesCall, (assignment) => this.#assign(assignment));
    deps.calls.handle(rulesCall, ({ alerts }) => this.#views(alerts !== 'none'));
    deps.calls.handle(activityCall, () => [deps.sources.activity.report(deps.nodeId)]);
    Problems.of(deps.registry).watch(() =>
      ruleProblems([...this.#running.values()].flatMap(({ slot }) => slot.current ?? [])),
    );
  }

  /** The configuration for previews and backfills. Throws CodedError `unavailable` until it is loaded. */
  get configured(): { readonly groups: readonly RuleGroupConfig[]; readonly options: RuleGroupOptions } {
    if (this.#shared === undefined) throw new CodedError('unavailable', 'this node is starting');
    return {
      groups: Array.from(this.#configured.values(), ({ config }) => config),
      options: this.#shared.options,
    };
  }

  async #assign({ settings, keys, authority, resends }: RuleAssignment): Promise<void> {
    const { system } = this.#deps;
    this.#authority = authority;
    if (settings !== undefined) this.configure(settings);
    const moves: Promise<void>[] = [];
    for (const [name, { slot, actor }] of this.#running) {
      const key = this.#configured.get(name)?.key;
      if (key === slot.group.key && keys.has(key)) {
        slot.shard = keys.get(key) ?? slot.shard;
        if (resends !== this.#resends) actor.tell({ type: 'resend' });
        continue;
      }
      this.#running.delete(name);
      if (key !== undefined) moves.push(system.kill(actor));
      else {
        actor.tell({ type: 'retire' });
        void system.stop(actor);
      }
    }
    this.#resends = resends;
    for (const [name, group] of this.#configured) {
      const shard = keys.get(group.key);
      if (shard !== undefined && !this.#running.has(name)) this.#start(group, shard);
    }
    await Promise.all(moves);
  }

  configure({ groups, options }: RuleSettings): void {
    this.#deps.sources.configure(options);
    this.#configured = new Map(groups.map((group) => [nameOf(group), group]));
    this.#byFamily = Map.groupBy(groups, ({ config }) => familyOf(config));
    const recording = groups.flatMap(({ config }) => config.rules.filter(({ record }) => record !== ''));
    this.#byRecord = Map.groupBy(recording, ({ record }) => record);
    const ruleMetrics = new Set([alertsMetric, alertsForStateMetric, ...this.#byRecord.keys()]);
    this.#hasOpenGaps = (name) => options.hasOutOfOrderWindow || ruleMetrics.has(name);
    this.#configuredAtMs = this.#deps.clock.monotonicMs();
    this.#configuredSinceMs = Math.min(this.#configuredSinceMs, this.#configuredAtMs);
    const text = JSON.stringify(options);
    const isSame = text === this.#shared?.text;
    this.#shared = { text, options: groupOptions(options) };
    this.#deps.queries?.gaps.setRules(groups.flatMap(({ config }) => config.rules.flatMap(metricsOf)));
    this.#deps.staleness.setRules(groups.map(({ config }) => outputOf(config, options)));
    for (const [name, { slot, actor }] of this.#running) {
      const group = this.#configured.get(name);
      if (group?.key !== slot.group.key) continue;
      const isUnchanged = isSame && JSON.stringify(group.config) === JSON.stringify(slot.group.config);
      Object.assign(slot, this.#shared, { group });
      if (!isUnchanged) actor.tell({ type: 'reconfigure' });
    }
  }

  #start(group: PlacedGroup, shard: number): void {
    if (this.#shared === undefined) return;
    const slot: Slot = { ...this.#shared, group, shard };
    const props = ruleGroupProps(() => ({ ...this.#actorDeps(slot), ticks: this.#ticks }));
    // A predecessor of the same name may still be stopping.
    const actor = this.#deps.system.spawn(props, `rule-group-${++this.#started}-${group.config.name}`);
    actor.onStopped(() => {
      replaceLeases(slot, []);
      slot.onEnded?.();
    });
    // A dead Prometheus' alerts may expire in Alertmanager before the group's first evaluation.
    if (isRenewing(slot.options.takenOver, this.#deps.clock.nowMs())) actor.tell({ type: 'resend' });
    this.#running.set(nameOf(group), { slot, actor });
  }

  #actorDeps(slot: Slot): RuleGroupActorDeps {
    const { sources, support, clock, log, reportGap } = this.#deps;
    const namesakes = (): PlacedGroup[] => this.#byFamily.get(familyOf(slot.group.config)) ?? [];
    const keys = (): RuleStateKeys => new RuleStateKeys(slot.group, namesakes);
    const shared = new ReplicatedRuleState(() => slot.shard, keys, this.#stateDeps());
    const consumer = (): string | undefined => slot.group.config.confinement?.consumer;
    const deps: Omit<RuleGroupDeps, keyof ReturnType<RuleSources['within']> | 'onStored'> = {
      shared,
      clock,
      log,
      reportGap: (gap) => (endedOnPrometheus(gap, slot.options.takenOver) ? undefined : reportGap?.(gap)),
      metrics: this.#metrics,
      stepInputs: {
        plannedReads: (expr, timeMs) => sources.plannedReads(expr, timeMs),
        hasOpenGaps: (name) => this.#hasOpenGaps(name),
        servingSinceMs: () => clock.nowMs() - clock.monotonicMs() + this.#configuredSinceMs,
      },
      configuredAtMs: () => clock.nowMs() - clock.monotonicMs() + this.#configuredAtMs,
      expressionsOf: (metric) => this.#byRecord.get(metric)?.map(({ expr }) => expr) ?? [],
      sendAlerts: (alerts) =>
        callThread(support, postAlertsCall, { alerts, fence: shared.fence, consumer: consumer() }),
      onRefusal: refusalReporter(this.#deps),
    };
    const makeGroup = (): RuleGroup => {
      const { group, options } = slot;
      const leases = ruleWriters(outputOf(group.config, options)).map((writer) =>
        this.#deps.staleness.open({
          id: writer.id,
          get shard() {
            return slot.shard;
          },
          describe: () => writer,
        }),
      );
      replaceLeases(slot, leases);
      const onStored: RuleGroupDeps['onStored'] = (index, timeMs) => leases[index]?.wrote(timeMs);
      slot.onEnded?.();
      const made = new RuleGroup(group.config, options, {
        ...sources.within(group.config.confinement, () => this.#authority.isLostEverywhere === true),
        ...deps,
        onStored,
      });
      const ending = { ...deps, outgoing: options.outgoing, configured: () => this.configured.groups };
      slot.onEnded = () => void resolveDeletedRules(made, ending);
      slot.current = made;
      return made;
    };
    return { makeGroup };
  }

  #stateDeps(): RuleStateDeps {
    const { support, clock, log } = this.#deps;
    return {
      authority: () => this.#authority,
      load: (namespaces) => callThread(support, loadStateCall, namespaces),
      commit: (updates, fence) => callThread(support, commitStateCall, { updates, fence }),
      clock,
      log,
    };
  }

  async #views(hasAlerts: boolean): Promise<Iterable<ViewPart>> {
    const views = await Promise.allSettled(
      [...this.#running.values()].map(async ({ slot, actor }) => {
        const { view, alerts } = await actor.ask<GroupListing>(
          (replyTo) => ({ type: 'view', hasAlerts, replyTo }),
          viewDeadlineMs,
        );
        return { view: { id: slot.group.id, ...view, node: this.#deps.nodeId }, alerts };
      }),
    );
    // Groups that did not respond are omitted. The API reports those that no node has listed.
    return viewParts(views.flatMap((view) => (view.status === 'fulfilled' ? [view.value] : [])));
  }
}

function replaceLeases(slot: Slot, leases: readonly WriterLease[]): void {
  for (const lease of slot.leases ?? []) lease.close();
  slot.leases = leases;
}

function outputOf(
  config: RuleGroupConfig,
  defaults: Pick<RuleOptions, 'defaultIntervalMs' | 'defaultQueryOffsetMs'>,
): GroupOutput {
  const { file, name, labels, rules, confinement } = config;
  // The tenant's label replaces one that the rule sets.
  const tenant = confinement?.tenant && { [confinement.tenant.label]: confinement.tenant.value };
  return {
    key: ruleGroupKey(file, name),
    ...scheduleOf(config, defaults.defaultIntervalMs),
    scope: confinement?.writes,
    queryOffsetMs: config.queryOffsetMs ?? defaults.defaultQueryOffsetMs,
    rules: rules.map((rule) =>
      rule.alert === ''
        ? {
            type: 'recording',
            name: rule.record,
            labels: Labels.fromRecord({ ...labels, ...rule.labels, ...tenant }),
          }
        : { type: 'alerting', name: rule.alert, labels: Labels.empty },
    ),
  };
}
