/** The responses of /api/v1/rules and /api/v1/alerts, built in slices because the control thread also runs gossip and Raft. */
import { type RuleCatalog, type RuleManager, rulesCall } from '../../actors/index.ts';
import { type AlertView, joinViewParts, type RuleGroupView } from '../../alerts/rules/index.ts';
import { type Clock, CodedError, Gate, inSlices, Pace, type Steps } from '../../lib/base/index.ts';
import type { Calls } from '../../lib/calls/index.ts';
import type { Permit, Reply, RulesFilter } from '../../server/api/index.ts';
import { jsonInSteps } from './json_in_steps.ts';
import { distinctGroups, missingGroups, rulesPage } from './rules_page.ts';
import { groupsIn, withLabelsIn } from './scoped_views.ts';

export interface RuleListingParts {
  readonly calls: Pick<Calls, 'all'>;
  readonly rules: Pick<RuleManager, 'withLocalPaths'>;
  readonly ruleCatalog: Pick<RuleCatalog, 'groups'>;
}

export class RuleListings {
  readonly #parts: () => RuleListingParts;
  readonly #clock: Clock;
  /** Limits concurrency, because each request holds all alerts of the cluster in memory. */
  readonly #gate = new Gate({
    max: 4,
    waitingMax: 1000,
    whenFull: () => new CodedError('unavailable', 'too many requests for rules and alerts are waiting'),
  });

  constructor(parts: () => RuleListingParts, clock: Clock) {
    this.#parts = parts;
    this.#clock = clock;
  }

  rules(filter: RulesFilter, signal: AbortSignal): Promise<Reply> {
    const { scope, consumer, excludeAlerts, type } = filter;
    const { ruleCatalog } = this.#parts();
    // Alerts decide which rules a restricted caller sees.
    const needsAlerts = type !== 'record' && (!excludeAlerts || scope !== undefined);
    return this.#respond({ scope, consumer, needsAlerts }, signal, function* (groups) {
      const visible = scope === undefined ? groups : yield* groupsIn(scope, groups, ruleCatalog.groups);
      return yield* jsonInSteps(rulesPage(visible, filter), ['groups', 'rules', 'alerts']);
    });
  }

  alerts(signal: AbortSignal, { scope, consumer }: Permit = {}): Promise<Reply> {
    return this.#respond({ scope, consumer, needsAlerts: true }, signal, function* (groups) {
      const all = distinctGroups(groups)
        .flatMap((group) => group.rules)
        .flatMap((rule): readonly AlertView[] => (rule.type === 'alerting' ? (rule.alerts ?? []) : []));
      return yield* jsonInSteps({ alerts: yield* withLabelsIn(scope, all) }, ['alerts']);
    });
  }

  async #respond(
    { scope, consumer, needsAlerts }: Permit & { readonly needsAlerts: boolean },
    signal: AbortSignal,
    encode: (groups: readonly RuleGroupView[]) => Steps<Uint8Array>,
  ): Promise<Reply> {
    const { calls, rules, ruleCatalog } = this.#parts();
    await this.#gate.enter(signal, consumer);
    try {
      const report = await calls.all(rulesCall, { alerts: needsAlerts ? 'parts' : 'none' }, { signal });
      const groups = rules.withLocalPaths(joinViewParts(report.results));
      const missing = missingGroups([...ruleCatalog.groups.keys()], groups, scope !== undefined);
      const data = await inSlices(encode(groups), new Pace(this.#clock, signal));
      return { data, warnings: [...report.warnings, ...missing], infos: [] };
    } finally {
      this.#gate.leave(consumer);
    }
  }
}
