import { SegmentedControl, Select, Stack } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import type { Envelope } from '../../api/client.ts';
import { Loaded } from '../../components/feedback.tsx';
import { formatCount } from '../../lib/format.ts';
import { selectorOf, withMatcher } from '../../lib/matchers.ts';
import { useParam } from '../../lib/url_state.ts';
import { labelLink, valueLink } from './drilldown.tsx';
import { type Count, Ranking } from './ranking.tsx';
import { countLabelValues, countSeriesByJobAndMetric } from './series_counts.ts';

const periodSeconds: Record<string, number> = { '1h': 3_600, '1d': 86_400 };

interface Growths {
  jobs: Count[];
  metrics: Count[];
}

/** The names whose sum has risen, by how much, the largest first. */
function risen(now: Count[], before: Count[]): Count[] {
  const sums = new Map<string, number>();
  for (const { name, value } of now) sums.set(name, (sums.get(name) ?? 0) + value);
  for (const { name, value } of before) sums.set(name, (sums.get(name) ?? 0) - value);
  const counts = Array.from(sums, ([name, value]) => ({ name, value }));
  return counts
    .filter(({ value }) => value > 0)
    .sort((a, b) => b.value - a.value)
    .slice(0, 500);
}

async function growthOver(seconds: number, signal: AbortSignal): Promise<Envelope<Growths>> {
  const time = Date.now() / 1000;
  const now = await countSeriesByJobAndMetric(time, signal);
  const before = await countSeriesByJobAndMetric(time - seconds, signal);
  return {
    data: {
      metrics: risen(now.data.metrics, before.data.metrics),
      jobs: risen(now.data.jobs, before.data.jobs),
    },
    warnings: warningsOf(now, before),
  };
}

async function labelGrowthOver(
  seconds: number,
  metric: string,
  signal: AbortSignal,
): Promise<Envelope<Count[]>> {
  const time = Date.now() / 1000;
  const selector = selectorOf(withMatcher('', '__name__', metric), '') ?? '';
  const now = await countLabelValues(selector, time, signal);
  const before = await countLabelValues(selector, time - seconds, signal);
  const data = risen(now.data, before.data).filter(({ name }) => name !== '__name__');
  return { data, warnings: warningsOf(now, before) };
}

function warningsOf(...responses: Envelope<unknown>[]): string[] {
  return [...new Set(responses.flatMap(({ warnings = [] }) => warnings))];
}

const shared = { format: (value: number) => `+${formatCount(value)}`, empty: 'No growth' };

/** `metrics` are those that grew, the largest first. */
function LabelGrowth({ seconds, metrics }: { seconds: number; metrics: string[] }) {
  const [chosen, setChosen] = useParam('growth_of');
  const metric = metrics.includes(chosen) ? chosen : (metrics[0] ?? '');
  const query = useQuery({
    queryKey: ['growth', seconds, metric],
    queryFn: ({ signal }) => labelGrowthOver(seconds, metric, signal),
  });
  return (
    <Stack>
      <Select
        label="Show the labels of"
        data={metrics}
        value={metric}
        onChange={(name) => setChosen(name ?? '')}
        allowDeselect={false}
        searchable
      />
      <Loaded query={query} what="the growth of labels">
        {(labels) => (
          <Ranking
            title={`Growth by label of ${metric}`}
            unit="Values"
            counts={labels}
            link={(name) => labelLink(withMatcher('', '__name__', metric), name)}
            {...shared}
          />
        )}
      </Loaded>
    </Stack>
  );
}

/** Counts every active series twice, so it runs only on request. */
export function Growth() {
  const [period, setPeriod] = useParam('growth');
  const seconds = periodSeconds[period];
  const query = useQuery({
    queryKey: ['growth', seconds],
    queryFn: ({ signal }) => growthOver(seconds ?? 0, signal),
    enabled: seconds !== undefined,
  });
  return (
    <Stack>
      <div className="toolbar">
        Show growth over
        <SegmentedControl
          aria-label="Period of growth"
          value={period}
          onChange={setPeriod}
          data={[
            { value: '', label: 'Off' },
            { value: '1h', label: 'The last hour' },
            { value: '1d', label: 'The last day' },
          ]}
        />
      </div>
      {seconds !== undefined && (
        <Loaded query={query} what="the growth of series">
          {({ jobs, metrics }) => (
            <div className="columns">
              <Ranking
                title="Growth by job"
                unit="Series"
                counts={jobs}
                link={(name) => valueLink('', 'job', name)}
                {...shared}
              />
              <Ranking
                title="Growth by metric"
                unit="Series"
                counts={metrics}
                link={(name) => valueLink('', '__name__', name)}
                {...shared}
              />
              {metrics.length > 0 && (
                <LabelGrowth seconds={seconds} metrics={metrics.map(({ name }) => name)} />
              )}
            </div>
          )}
        </Loaded>
      )}
    </Stack>
  );
}
