/** Restricts the rule group of a tenant or a restricted editor to the series that they may access. */
import {
  compileScope,
  type Labels,
  LabelsBuilder,
  labelCache,
  type Matcher,
  type MatcherSpec,
  MatchType,
  matchesAll,
  metricNameLabel,
  type SeriesScope,
  scopeText,
} from '../../lib/model/index.ts';
import { OutsideScopeError } from './errors.ts';

export interface Confinement {
  /** Applies to expressions and to the queries of templates. */
  readonly reads: SeriesScope;
  /** Applies to results and alerts. Absent for a group that has only `source_tenants`. */
  readonly writes?: SeriesScope | undefined;
  /** Set on every result and alert. */
  readonly tenant?: { readonly label: string; readonly value: string } | undefined;
  /** The selectors of the group's owners, without the tenant matcher. */
  readonly selectors?: SeriesScope | undefined;
  /** The consumer that is charged for the group's use of shared limits. */
  readonly consumer?: string | undefined;
}

export interface Restrictions {
  /** The policy's tenant label. Without it, tenants have no effect. */
  readonly tenantLabel: string | undefined;
  readonly tenant?: string | undefined;
  readonly sourceTenants?: readonly string[] | undefined;
  readonly selectors?: SeriesScope | undefined;
  readonly consumer?: string | undefined;
}

/** Undefined if nothing restricts the group. */
export function confinementOf(restrictions: Restrictions): Confinement | undefined {
  const { tenantLabel: label, tenant, sourceTenants, selectors, consumer = tenant } = restrictions;
  const within = (tenants: readonly string[] | undefined): SeriesScope | undefined => {
    if (label === undefined || tenants === undefined) return selectors;
    // A scope needs a selector, so a group that has lost all its source tenants gets one that matches nothing.
    if (tenants.length === 0)
      return [[MatchType.Equal, MatchType.NotEqual].map((type) => ({ type, name: label, value: '' }))];
    const matchers = tenants.map((value): MatcherSpec => ({ type: MatchType.Equal, name: label, value }));
    return matchers.flatMap((matcher) => (selectors ?? [[]]).map((selector) => [...selector, matcher]));
  };
  const own = tenant === undefined ? undefined : [tenant];
  const reads = within(sourceTenants ?? own);
  const hasTenant = label !== undefined && tenant !== undefined;
  return (
    reads && {
      reads,
      writes: within(own),
      selectors,
      consumer,
      ...(hasTenant && { tenant: { label, value: tenant } }),
    }
  );
}

/** Returns the labels under which a result is stored or an alert is sent. Throws OutsideScopeError. */
export type Confine = (labels: Labels) => Labels;

/** Aggregations drop labels, so a result outside the scope gets its missing labels from the first selector to fit. */
export function confiner({ writes, tenant }: Partial<Confinement> = {}): Confine | undefined {
  if (writes === undefined) return undefined;
  const selectors = compileScope(writes);
  return labelCache.memoize(`confine ${JSON.stringify([writes, tenant])}`, (given) => {
    const labels = tenant ? new LabelsBuilder(given).set(tenant.label, tenant.value).labels() : given;
    if (selectors.some((selector) => matchesAll(selector, labels))) return labels;
    for (const selector of selectors) {
      const completed = withMissingLabels(labels, selector);
      if (matchesAll(selector, completed)) return completed;
    }
    throw new OutsideScopeError(String(labels), scopeText(writes));
  });
}

function withMissingLabels(labels: Labels, selector: readonly Matcher[]): Labels {
  const builder = new LabelsBuilder(labels);
  for (const { type, name, value } of selector)
    if (type === MatchType.Equal && name !== metricNameLabel && labels.get(name) === '')
      builder.set(name, value);
  return builder.labels();
}
