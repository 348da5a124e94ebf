import { ChartLine } from 'lucide-react';
import { useState } from 'react';
import { Link } from 'wouter';
import { useApi } from '../../api/hooks.ts';
import { Empty, Loaded } from '../../components/feedback.tsx';
import { seriesName } from '../../lib/matchers.ts';
import type { Panel } from './panel_state.ts';

/** Each is offered for the first recent metric whose name matches. */
const templates: [title: string, metric: RegExp, expr: (metric: string) => string][] = [
  ['Healthy targets per job', /^up$/, () => 'sum by (job) (up)'],
  [
    'CPU usage per machine',
    /^node_cpu_seconds_total$/,
    // A share of all modes is right even before the range is full of samples.
    (name) =>
      `1 - sum by (instance) (rate(${name}{mode="idle"}[5m])) / sum by (instance) (rate(${name}[5m]))`,
  ],
  ['Request rate', /http_requests_total$/, (name) => `sum by (job) (rate(${name}[5m]))`],
  [
    '95th percentile latency',
    /request_duration_seconds_bucket$/,
    (name) => `histogram_quantile(0.95, sum by (le) (rate(${name}[5m])))`,
  ],
  ['Processes using the most memory', /^process_resident_memory_bytes$/, (name) => `topk(5, ${name})`],
  ['Slowest scrapes', /^scrape_duration_seconds$/, (name) => `topk(5, ${name})`],
  ['Samples per scrape, by job', /^scrape_samples_scraped$/, (name) => `sum by (job) (${name})`],
  ['Rate of a counter', /_total$/, (name) => `sum(rate(${name}[5m]))`],
  ['Number of series of a metric', /./, (name) => `count(${name})`],
];

function examplesFor(metrics: string[]) {
  return templates
    .flatMap(([title, pattern, expr]) => {
      const metric = metrics.find((name) => pattern.test(name));
      return metric === undefined ? [] : { title, expr: expr(seriesName({ __name__: metric })) };
    })
    .slice(0, 6);
}

export function Examples({ onPick }: { onPick: (expr: string, view: Partial<Panel>) => void }) {
  const [start] = useState(() => Math.floor(Date.now() / 1000) - 3600);
  const query = useApi<string[]>('label/__name__/values', { start }, { refreshMs: 15_000 });
  return (
    <Loaded query={query} what="example queries">
      {(metrics) =>
        metrics.length === 0 ? (
          <Empty icon={ChartLine} title="No recent samples">
            Metrics appear after the first scrape or remote write. Check the{' '}
            <Link href="/targets">targets</Link>.
          </Empty>
        ) : (
          <>
            <h2 style={{ marginTop: 8 }}>Try a query on your data</h2>
            <div className="examples">
              {examplesFor(metrics).map(({ title, expr }) => (
                <button
                  key={title}
                  type="button"
                  className="box suggestion"
                  onClick={() => onPick(expr, { tab: 'graph' })}
                >
                  {title}
                  <code className="muted">{expr}</code>
                </button>
              ))}
            </div>
          </>
        )
      }
    </Loaded>
  );
}
