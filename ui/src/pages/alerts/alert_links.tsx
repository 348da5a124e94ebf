/** Where to look next for an alert: what changed, its target's scrape error, and the dashboards that use its metrics. */
import { Button } from '@mantine/core';
import { Link } from 'wouter';
import { isAlertmanagerOnly } from '../../api/client.ts';
import { useApi } from '../../api/hooks.ts';
import type { Labels, Targets } from '../../api/types.ts';
import { Notice } from '../../components/feedback.tsx';
import { alertPeriod, changesLink, targetFilter } from '../../lib/explore_links.ts';
import { formatMatchers, matchersOf } from '../../lib/matchers.ts';
import { pageLink } from '../../lib/url_state.ts';
import { type CatalogEntry, dashboardPath } from '../dashboards/catalog.ts';
import type { Alert } from './merge_alerts.ts';

const errorsMax = 3;
const dashboardsMax = 8;

/** A scrape pool usually has the name of its job, which saves loading every target. */
function useTargetsOf({ job, instance }: Labels) {
  const pools = useApi<{ scrapePools: string[] }>('scrape_pools');
  const scrapePool = pools.data?.data.scrapePools.find((name) => name === job);
  const enabled = pools.isFetched && Boolean(job ?? instance);
  const { data } = useApi<Targets>(
    'targets',
    { state: 'active', scrapePool },
    { enabled, refreshMs: 30_000 },
  );
  return enabled
    ? (data?.data.activeTargets ?? []).filter(
        ({ labels }) => (!job || labels['job'] === job) && (!instance || labels['instance'] === instance),
      )
    : [];
}

export function ScrapeErrors({ labels }: { labels: Labels }) {
  return useTargetsOf(labels)
    .filter(({ lastError }) => lastError)
    .slice(0, errorsMax)
    .map((target, at) => (
      <Notice key={at} tone="bad" title={`Scraping ${target.labels['instance']} fails`}>
        {target.lastError} ·{' '}
        <Link
          href={pageLink('/targets', {
            pool: target.scrapePool,
            search: formatMatchers(matchersOf(target.labels)),
          })}
        >
          View target
        </Link>
      </Notice>
    ));
}

const expressionOf = ({ rule, routed }: Alert) =>
  rule?.query ?? new URLSearchParams(routed?.generatorURL?.split('?')[1]).get('g0.expr') ?? '';

export function ChangesButton({ alert }: { alert: Alert }) {
  if (isAlertmanagerOnly) return null;
  const expr = expressionOf(alert);
  const { labels, activeAt } = alert.ofRule ?? { labels: alert.labels, activeAt: alert.since };
  // Leave out the labels that the rule adds, because no series has them.
  const own = Object.entries(labels).filter(([name]) => alert.rule?.labels?.[name] === undefined);
  const href = changesLink(
    targetFilter(Object.fromEntries(own), expr),
    ...alertPeriod(Date.parse(activeAt), expr, Date.now()),
  );
  return (
    <Button size="compact-sm" component={Link} href={href}>
      What changed?
    </Button>
  );
}

/** Each link sets the dashboard's variables from the alert's labels of the same names. */
export function useDashboardLinks(alert: Alert) {
  const { rule, ofRule, labels } = alert;
  const query = expressionOf(alert);
  const { data } = useApi<{ dashboards: CatalogEntry[] }>('dashboards', { query }, { enabled: query !== '' });
  const dashboards = data?.data.dashboards ?? [];
  const variables = Object.entries(ofRule?.labels ?? labels)
    .filter(([name]) => name !== 'alertname' && rule?.labels?.[name] === undefined)
    .map(([name, value]) => [`var-${name}`, value]);
  return (
    dashboards.length > 0 && (
      <span className="toolbar">
        {dashboards.slice(0, dashboardsMax).map(({ uid, title }) => (
          <Link key={uid} href={pageLink(dashboardPath(uid), Object.fromEntries(variables))}>
            {title}
          </Link>
        ))}
        {dashboards.length > dashboardsMax && (
          <span className="muted">and {dashboards.length - dashboardsMax} more</span>
        )}
      </span>
    )
  );
}
