import { SegmentedControl, Stack } from '@mantine/core';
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
  /** Of the metric that grew most. */
  labels: Count[];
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
  const metrics = risen(now.data.metrics, before.data.metrics);
  const selector = metrics[0] && selectorOf(withMatcher('', '__name__', metrics[0].name), '');
  const labelsAt = async (at: number): Promise<Envelope<Count[]>> =>
    selector ? countLabelValues(selector, at, signal) : { data: [] };
  const [labelsNow, labelsBefore] = [await labelsAt(time), await labelsAt(time - seconds)];
  return {
    data: {
      metrics,
      jobs: risen(now.data.jobs, before.data.jobs),
      labels: risen(labelsNow.data, labelsBefore.data),
    },
    warnings: [...new Set([now, before, labelsNow, labelsBefore].flatMap(({ warnings = [] }) => warnings))],
  };
}

const shared = { format: (value: number) => `+${formatCount(value)}`, empty: 'No growth' };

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
          {({ jobs, metrics, labels }) => (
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
              {metrics[0] && (
                <Ranking
                  title={`Growth by label of ${metrics[0].name}`}
                  unit="Values"
                  counts={labels.filter(({ name }) => name !== '__name__')}
                  link={(name) => labelLink(withMatcher('', '__name__', metrics[0]?.name ?? ''), name)}
                  {...shared}
                />
              )}
            </div>
          )}
        </Loaded>
      )}
    </Stack>
  );
}
