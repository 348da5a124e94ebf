import '../explore/explore.css';
import { Button } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { Link, useLocation } from 'wouter';
import { get, postAs } from '../../api/client.ts';
import { useApi } from '../../api/hooks.ts';
import type { RuleGroup, Series } from '../../api/types.ts';
import { Loaded, RequestNotices } from '../../components/feedback.tsx';
import { alertPeriod, changesLink } from '../../lib/explore_links.ts';
import { plural } from '../../lib/format.ts';
import { parseFilter, seriesName } from '../../lib/matchers.ts';
import { FiringList, listedMax, pastFiring } from '../alerts/firings.tsx';
import { startOf } from '../alerts/merge_alerts.ts';
import { ChangeCard, type Result } from '../explore/changes.tsx';
import { go, selectorOfMatchers } from '../explore/use_selection.ts';
import { uncounted } from '../status/series_counts.ts';
import { ScrapeErrors } from './links.tsx';
import { filterOf, inputLabels, sourcesOf } from './sources.ts';
import { type Incident, withQueries } from './use_incident.ts';

const causesMax = 4;

async function findCauses({ firing, rule, expr }: Incident, signal: AbortSignal) {
  const { groups } = (await get<{ groups: RuleGroup[] }>('rules', { type: 'record' }, signal)).data;
  const labels = inputLabels(firing.labels, rule);
  const sources = sourcesOf(
    expr,
    labels,
    groups.flatMap(({ rules }) => rules),
  );
  // The range that delays an alert on recorded series is hidden in their rules, and is usually five minutes.
  const ranges = sources.every(({ selector }) => expr.includes(selector)) ? expr : `${expr} [5m]`;
  const [rangeMs, endMs] = alertPeriod(
    1000 * firing.activeAt,
    ranges,
    Math.min(Date.now(), 1000 * (firing.endedAt ?? Infinity)),
  );
  const { data: filter, warnings = [] } = await withQueries(signal, (query) =>
    filterOf(query, sources, labels, endMs / 1000),
  );
  const params = {
    'match[]': selectorOfMatchers(parseFilter(filter).matchers),
    start: (endMs - rangeMs) / 1000,
    end: endMs / 1000,
  };
  const response = filter ? await postAs<Result>(undefined, 'explore/changes', params, signal) : undefined;
  return {
    data: { filter, result: response?.data, link: changesLink(filter, rangeMs, endMs) },
    warnings: [...new Set([...warnings, ...(response?.warnings ?? [])])],
  };
}

export function Causes({ incident }: { incident: Incident }) {
  const {
    firing: { labels, activeAt },
    expr,
    live,
  } = incident;
  const [, navigate] = useLocation();
  const query = useQuery({
    queryKey: ['causes', labels, activeAt, expr],
    queryFn: ({ signal }) => findCauses(incident, signal),
    // The compared range grows for the first ten minutes.
    refetchInterval: Boolean(live) && Date.now() - 1000 * activeAt < 600_000 && 60_000,
    staleTime: 60_000,
  });
  const link = query.data?.data.link;
  const explore = (changes: Record<string, string>) => {
    navigate(link ?? '/explore');
    go(changes, false);
    scrollTo(0, 0);
  };
  return (
    <section className="alert-section" aria-label="Likely causes">
      <div className="toolbar">
        <h2 style={{ flex: 1 }}>Likely causes</h2>
        {link && (
          <Button size="compact-sm" component={Link} href={link}>
            What changed?
          </Button>
        )}
      </div>
      {live && <ScrapeErrors labels={labels} />}
      <Loaded query={query} what="the likely causes">
        {({ filter, result }) =>
          result ? (
            <>
              <p className="muted">
                {result.changes.length > 0 ? 'The largest changes' : 'Nothing stands out'} among{' '}
                {plural(result.metrics, 'metric')} with <code>{filter}</code> when the alert began.
              </p>
              <div className="graph-grid" data-wide>
                {result.changes.slice(0, causesMax).map((change, at) => (
                  <ChangeCard
                    key={change.query}
                    change={change}
                    rank={at + 1}
                    result={result}
                    filter={filter}
                    onGo={explore}
                  />
                ))}
              </div>
            </>
          ) : (
            <p className="muted">The alert names no metric, job or instance to compare.</p>
          )
        }
      </Loaded>
    </section>
  );
}

const nearSeconds = 300;

export function BeganWithIt({ incident: { firing, active, live } }: { incident: Incident }) {
  const { activeAt, labels } = firing;
  const expr = `topk(${listedMax}, last_over_time(ALERTS_FOR_STATE[${2 * nearSeconds}s]) >= ${activeAt - nearSeconds})`;
  const query = useApi<{ result: Series[] }>('query', {
    query: expr,
    time: activeAt + nearSeconds,
    ...uncounted,
  });
  const distance = (at: number) => Math.abs(at - activeAt);
  const current = active.alerts.filter((alert) => distance(startOf(alert)) <= nearSeconds);
  const ids = new Set([seriesName(labels), ...current.map(({ id }) => id)]);
  const firings = [
    ...current
      .filter((alert) => alert !== live && alert.id !== seriesName(labels))
      .map((alert) => ({ labels: alert.silenceLabels, at: startOf(alert), state: alert.state })),
    ...(query.data?.data.result ?? []).map(pastFiring).filter((one) => !ids.has(seriesName(one.labels))),
  ];
  return (
    <>
      <FiringList
        title="Alerts that began within five minutes of it"
        firings={firings.sort((a, b) => distance(a.at) - distance(b.at))}
      />
      <RequestNotices query={query} what="the alerts that began with it" />
    </>
  );
}
