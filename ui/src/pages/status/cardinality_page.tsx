import { Button, CloseButton } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { Search } from 'lucide-react';
import { Link, useLocation } from 'wouter';
import { useApi } from '../../api/hooks.ts';
import { useMay } from '../../api/session.ts';
import { CommitInput } from '../../components/controls.tsx';
import { Loaded, RequestNotices } from '../../components/feedback.tsx';
import { PageHeader, Stats } from '../../components/layout.tsx';
import { RelativeTime } from '../../components/values.tsx';
import { formatBytes, formatCount } from '../../lib/format.ts';
import { selectorOf } from '../../lib/matchers.ts';
import { pageLink, useParam } from '../../lib/url_state.ts';
import { DiskUse } from './disk_use.tsx';
import { Drilldown, labelLink, valueLink } from './drilldown.tsx';
import { Growth } from './growth.tsx';
import { type Count, Ranking } from './ranking.tsx';
import { activeMinutes, activeOnly, countSeriesByJobAndMetric } from './series_counts.ts';
import { UnusedMetrics } from './unused_metrics.tsx';

interface TsdbStatus {
  headStats: { numSeries: number; numLabelPairs: number; minTime: number; maxTime: number };
  seriesCountByMetricName: Count[];
  labelValueCountByLabelName: Count[];
  memoryInBytesByLabelName: Count[];
  seriesCountByLabelValuePair: Count[];
}

export function CardinalityPage() {
  const [match] = useParam('match');
  const [, navigate] = useLocation();
  const setMatch = (text: string) =>
    navigate(text ? pageLink('/tsdb-status', { match: text }) : '/tsdb-status');
  const [label] = useParam('label');
  const selector = selectorOf(match, label);
  const commit = (text: string) => {
    if (text && !selectorOf(text, '')) return 'Enter a metric name, label matchers, or both';
    setMatch(text);
    return undefined;
  };
  return (
    <>
      <PageHeader
        title="Cardinality"
        description="Where the cluster's series come from. Select a metric to see its labels, what uses it, and how to drop it."
      >
        {selector && (
          <Button component={Link} href="/tsdb-status">
            Back to overview
          </Button>
        )}
      </PageHeader>
      <CommitInput
        type="search"
        aria-label="Series selector"
        placeholder={'Series selector, such as http_requests_total{job="api"}'}
        leftSection={<Search />}
        spellCheck={false}
        value={match}
        onCommit={commit}
        rightSection={match && <CloseButton aria-label="Clear selector" onClick={() => setMatch('')} />}
      />
      {selector ? <Drilldown selector={selector} match={match} label={label} /> : <Overview />}
    </>
  );
}

function pairLink(pair: string): string {
  const separator = pair.indexOf('=');
  return valueLink('', pair.slice(0, separator), pair.slice(separator + 1));
}

const jobsOf = (pairs: Count[]) =>
  pairs.flatMap(({ name, value }) =>
    name.startsWith('job=') ? { name: name.slice('job='.length), value } : [],
  );

/** Counting the active series reads them all, so with more than this it runs only on request. */
const countedSeriesMax = 1_000_000;

function Overview() {
  const query = useApi<TsdbStatus>('status/tsdb', { limit: 500 });
  const active = useQuery({
    queryKey: ['active series'],
    queryFn: ({ signal }) => countSeriesByJobAndMetric(undefined, signal, activeOnly),
    enabled: (query.data?.data.headStats.numSeries ?? Infinity) <= countedSeriesMax,
  });
  const { metrics, jobs } = active.data?.data ?? {};
  const maySeeUse = useMay('unrestricted');
  return (
    <Loaded query={query} what="cardinality statistics">
      {({ headStats: head, ...top }) => (
        <>
          <Stats
            values={{
              [`Active in the last ${activeMinutes} minutes`]: metrics ? (
                formatCount(metrics.reduce((sum, { value }) => sum + value, 0))
              ) : (
                <Button size="compact-sm" loading={active.isFetching} onClick={() => active.refetch()}>
                  Count
                </Button>
              ),
              'Series in the head': formatCount(head.numSeries),
              'Label pairs': formatCount(head.numLabelPairs),
              ...(head.minTime <= head.maxTime && {
                'Oldest head sample': <RelativeTime time={head.minTime} />,
                'Newest sample': <RelativeTime time={head.maxTime} />,
              }),
            }}
          />
          <RequestNotices query={active} what="the active series" />
          <Growth />
          <div className="columns">
            <Ranking
              title="Top metrics"
              unit="In the head"
              active={metrics}
              counts={top.seriesCountByMetricName}
              link={(name) => valueLink('', '__name__', name)}
            />
            <Ranking
              title="Top jobs"
              unit="In the head"
              active={jobs}
              counts={jobsOf(top.seriesCountByLabelValuePair)}
              link={(name) => valueLink('', 'job', name)}
            />
            <Ranking
              title="Top labels"
              unit="Values"
              counts={top.labelValueCountByLabelName}
              link={(name) => labelLink('', name)}
            />
            <Ranking
              title="Top label pairs"
              unit="Series"
              counts={top.seriesCountByLabelValuePair}
              link={pairLink}
            />
          </div>
          {maySeeUse && <DiskUse />}
          {maySeeUse && <UnusedMetrics />}
          <Ranking
            title="Labels by size of their values"
            unit="Size"
            format={formatBytes}
            counts={top.memoryInBytesByLabelName}
            link={(name) => labelLink('', name)}
          />
        </>
      )}
    </Loaded>
  );
}
