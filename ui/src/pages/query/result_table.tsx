import { Group } from '@mantine/core';
import type { Histogram, Labels, Series } from '../../api/types.ts';
import { type Column, DataTable, textColumn } from '../../components/data_table.tsx';
import { Card, ShowMore } from '../../components/layout.tsx';
import { formatValue } from '../../lib/format.ts';
import { seriesName } from '../../lib/matchers.ts';
import { formatTime } from '../../lib/time.ts';
import { useTimeZone } from '../../lib/url_state.ts';
import { parseValue } from './chart_data.ts';
import { samplesOf } from './csv.ts';

const columns: Column<Series>[] = [
  {
    title: 'Series',
    width: '3fr',
    cell: ({ metric }) => <SeriesName labels={metric} />,
    sortBy: ({ metric }) => seriesName(metric),
  },
  {
    title: 'Value',
    numeric: true,
    cell: (series) => {
      const sample = series.value ?? series.histogram;
      return sample ? <Value value={sample[1]} /> : <RawSamples series={series} />;
    },
    sortBy: ({ value, values, histogram }) =>
      parseValue((value ?? values?.at(-1))?.[1] ?? histogram?.[1].count ?? 'NaN'),
  },
];

const withQueries = [textColumn<Series>('Query', ({ query = '' }) => query, 60), ...columns];

export function ResultTable({ series }: { series: Series[] }) {
  return (
    <Card>
      <DataTable
        label="Query result"
        rows={series}
        columns={series[0]?.query ? withQueries : columns}
        maxHeight="max(400px, 100dvh - 330px)"
      />
    </Card>
  );
}

function SeriesName({ labels }: { labels: Labels }) {
  // Splitting on a capture group puts the quoted strings at the odd positions.
  const parts = seriesName(labels).split(/("(?:[^"\\]|\\.)*")/);
  return (
    <code>
      {parts.map((part, i) =>
        i % 2 ? (
          <span key={i} className="toned" data-tone="good">
            {part}
          </span>
        ) : (
          part
        ),
      )}
    </code>
  );
}

function RawSamples({ series }: { series: Series }) {
  const [zone] = useTimeZone();
  return (
    <ShowMore items={samplesOf(series)} first={20}>
      {([time, value]) => (
        <div key={time}>
          <Value value={value} />{' '}
          <span className="muted" title={String(time)}>
            {formatTime(time * 1000, zone)}
          </span>
        </div>
      )}
    </ShowMore>
  );
}

function Value({ value }: { value: string | Histogram }) {
  if (typeof value === 'string') return <code>{value}</code>;
  const { count, sum, buckets = [] } = value;
  const short = (text = '') => formatValue(parseValue(text));
  const max = Math.max(...buckets.map((bucket) => Number(bucket[3])));
  return (
    <>
      <code title={`count ${count}, sum ${sum}`}>
        count {short(count)}, sum {short(sum)}
      </code>
      {buckets.length > 0 && (
        <>
          <div className="buckets" role="img" aria-label="Histogram buckets">
            {buckets.map(([, lower, upper, size]) => (
              <div
                key={upper}
                title={`${short(lower)} to ${short(upper)}: ${size}`}
                style={{ height: `${(100 * Number(size)) / max}%` }}
              />
            ))}
          </div>
          <Group justify="space-between" c="dimmed" fz="xs">
            <span>{short(buckets[0]?.[1])}</span>
            <span>{short(buckets.at(-1)?.[2])}</span>
          </Group>
        </>
      )}
    </>
  );
}
