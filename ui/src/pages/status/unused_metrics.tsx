import { Stack } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { request } from '../../api/client.ts';
import { Loaded } from '../../components/feedback.tsx';
import { RelativeTime } from '../../components/values.tsx';
import { valueLink } from './drilldown.tsx';
import { Ranking } from './ranking.tsx';

interface MetricStats {
  statsCollectedSince: number;
  records: { metricName: string; series: number }[];
  warnings?: string[];
}

export function UnusedMetrics() {
  const query = useQuery({
    queryKey: ['unused metrics'],
    queryFn: async ({ signal }) => {
      const data = await request<MetricStats>('api/v1/status/metric_names_stats?le=0&limit=500', { signal });
      return { data, warnings: data.warnings };
    },
  });
  return (
    <Stack>
      <Loaded query={query} what="the use of metrics">
        {({ records, statsCollectedSince }) => (
          <Ranking
            title="Metrics that no query, rule or dashboard uses"
            aside={
              <span>
                Counting began <RelativeTime time={statsCollectedSince * 1000} />
              </span>
            }
            unit="Series"
            empty="Every metric is in use"
            counts={records.map(({ metricName, series }) => ({ name: metricName, value: series }))}
            link={(name) => valueLink('', '__name__', name)}
          />
        )}
      </Loaded>
    </Stack>
  );
}
