/** "What changed?": the metrics that differ most from the time before the selected range. */
import { Button, Loader } from '@mantine/core';
import { useInterval } from '@mantine/hooks';
import { useQuery, useQueryClient } from '@tanstack/react-query';
import { ScanSearch } from 'lucide-react';
import { useMemo, useState } from 'react';
import { postAs } from '../../api/client.ts';
import { Empty, RequestNotices } from '../../components/feedback.tsx';
import { Card, ShowMore } from '../../components/layout.tsx';
import { formatInUnit, formatSeconds, plural } from '../../lib/format.ts';
import { withMatcher } from '../../lib/matchers.ts';
import { formatDuration, formatTime } from '../../lib/time.ts';
import { useTimeZone } from '../../lib/url_state.ts';
import { EmptyReason } from '../query/empty_reason.tsx';
import { unitOfMetric } from '../query/expression.ts';
import { MetricGraph } from './metric_graph.tsx';
import { measureNames } from './metric_queries.ts';
import {
  currentFilter,
  filterWith,
  go,
  type Selection,
  selectorOfMatchers,
  timeParams,
  useLabels,
} from './use_selection.ts';

interface Change {
  metric: string;
  measure: 'rate' | 'value' | 'mean' | 'percentile' | 'series';
  quantile?: number;
  score: number;
  labels: Record<string, string[]>;
  before: number;
  after: number;
  query: string;
  similar: number;
  alsoAt?: number[];
}

interface Group {
  label: string;
  value: string;
  metrics: string[];
}

/** Times are in seconds. */
export interface Result {
  baselineStart: number;
  start: number;
  end: number;
  step: number;
  metrics: number;
  series: number;
  groups?: Group[];
  changes: Change[];
  slightChanges?: Change[];
}

const jobsMax = 200;
const namesShownMax = 5;
const cardsShownMax = 6;

export function Changes({ selection }: { selection: Selection }) {
  const selector = selectorOfMatchers(selection.matchers);
  return selector ? (
    <Comparison selector={selector} selection={selection} />
  ) : (
    <JobChoice selection={selection} />
  );
}

function JobChoice({ selection }: { selection: Selection }) {
  const jobs = useLabels(selection, undefined, 'job', jobsMax).data?.data ?? [];
  return (
    <Card>
      <Empty
        icon={ScanSearch}
        title="Choose what to compare"
        action={jobs.map((job) => (
          <Button key={job} size="xs" onClick={() => go({ filter: filterWith('job', job) })}>
            {job}
          </Button>
        ))}
      >
        Pick a job, or filter by any label above.
      </Empty>
    </Card>
  );
}

function Comparison({
  selector,
  selection: { grid, panel, words },
}: {
  selector: string;
  selection: Selection;
}) {
  const params = { 'match[]': selector, start: grid.end - panel.rangeMs / 1000, end: grid.end };
  const queryKey = ['changes', params];
  const client = useQueryClient();
  const query = useQuery({
    queryKey,
    queryFn: async ({ signal }) => {
      const startedMs = performance.now();
      const response = await postAs<Result>(undefined, 'explore/changes', params, signal);
      return { ...response, data: { ...response.data, seconds: (performance.now() - startedMs) / 1000 } };
    },
    staleTime: Infinity,
    gcTime: 600_000,
  });
  const result = query.data?.data;
  if (query.isFetching)
    return (
      <Progress key={String(Object.values(params))} onCancel={() => client.cancelQueries({ queryKey })} />
    );
  return (
    <>
      <RequestNotices query={query} what="the changes" />
      {!result && !query.error && (
        <Card>
          <Empty
            icon={ScanSearch}
            title="Cancelled"
            action={
              <Button size="xs" onClick={() => query.refetch()}>
                Compare again
              </Button>
            }
          />
        </Card>
      )}
      {result?.series === 0 && !query.data?.warnings?.length && (
        <Card>
          <EmptyReason expr={selector} times={grid} />
        </Card>
      )}
      {result && result.series > 0 && result.baselineStart < result.start && (
        <Ranking result={result} seconds={result.seconds} words={words} />
      )}
    </>
  );
}

function Progress({ onCancel }: { onCancel: () => void }) {
  const [seconds, setSeconds] = useState(0);
  useInterval(() => setSeconds((before) => before + 1), 1_000, { autoInvoke: true });
  return (
    <div className="card padded toolbar" aria-busy>
      <Loader size={16} />
      <span>Comparing every metric with the time before… {seconds > 0 && `${seconds} s`}</span>
      <Button size="xs" onClick={onCancel}>
        Cancel
      </Button>
    </div>
  );
}

function Ranking({ result, seconds, words }: { result: Result; seconds: number; words: string[] }) {
  const { baselineStart, start, end, metrics, series, groups = [], slightChanges = [] } = result;
  const hasWords = ({ metric }: Change) => words.every((word) => metric.toLowerCase().includes(word));
  const changes = result.changes.filter(hasWords);
  const all = [...changes, ...slightChanges.filter(hasWords)];
  const duration = (from: number, to: number) => formatDuration(1000 * Math.round(to - from), 2);
  return (
    <>
      <p className="muted" role="status">
        Compared the shaded {duration(start, end)} with the {duration(baselineStart, start)} before:{' '}
        {plural(metrics, 'metric')}, {plural(series, 'series', 'series')}, {formatSeconds(seconds)}. The score
        says how many times farther a metric stays from its usual value than it ordinarily does.
      </p>
      {groups.length > 0 && words.length === 0 && <Groups groups={groups} />}
      {changes.length === 0 && (
        <Card>
          <Empty icon={ScanSearch} title="Nothing stands out">
            {result.changes.length > 0
              ? 'No changed metric has these words in its name.'
              : 'Select a range that starts just before the incident, and has some history before it.'}
          </Empty>
        </Card>
      )}
      <div className="graph-grid" data-wide>
        <ShowMore key={changes.length} items={all} first={Math.min(cardsShownMax, changes.length)}>
          {(change, at) => <ChangeCard key={change.query} change={change} rank={at + 1} result={result} />}
        </ShowMore>
      </div>
    </>
  );
}

function LabelChip({
  label,
  value,
  filter = currentFilter(),
  onGo = go,
}: { label: string; value: string } & Pick<CardProps, 'filter' | 'onGo'>) {
  return (
    <button
      type="button"
      className="chip"
      title="Compare only these series"
      onClick={() => onGo({ filter: withMatcher(filter, label, value) })}
    >
      <span className="muted">{label}=</span>
      {value}
    </button>
  );
}

function Groups({ groups }: { groups: Group[] }) {
  return (
    <section className="card padded change-groups" aria-label="Changed together">
      {groups.map(({ label, value, metrics }) => (
        <p key={`${label}=${value}`} className="toolbar">
          <b>{plural(metrics.length, 'metric')} changed together in</b>
          <LabelChip label={label} value={value} />
          <span className="muted">
            {metrics
              .slice(0, namesShownMax)
              .map((name) => name.replace(/_(sum|bucket)$/, ''))
              .join(', ')}
            {metrics.length > namesShownMax && ', …'}
          </span>
        </p>
      ))}
    </section>
  );
}

function AlsoAt({ times, result: { baselineStart, end } }: { times: number[]; result: Result }) {
  const [zone] = useTimeZone();
  const needsDate = end - baselineStart > 86_400;
  const texts = times.map((time) => formatTime(1000 * time, zone).slice(needsDate ? 0 : -8, -3));
  return <span className="muted">also at {[...new Set(texts)].join(', ')}</span>;
}

const nameOf = ({ metric, measure }: Change) =>
  measure === 'mean' || measure === 'percentile' ? metric.replace(/_(sum|bucket)$/, '') : metric;

function unitOfChange(change: Change): string {
  const { measure } = change;
  const unit = unitOfMetric(nameOf(change), undefined);
  if (measure === 'rate') return unit === 'bytes' ? 'bytes/s' : '/s';
  return measure === 'series' ? '' : unit;
}

function summaryOf(change: Change): string {
  const { metric, measure, before, after, similar, quantile = 0 } = change;
  if (measure === 'series') {
    const others = similar > 0 ? `, as in ${plural(similar, 'other metric')}` : '';
    return `${plural(Math.abs(after - before), 'series', 'series')} ${after < before ? 'stopped' : 'started'}${others}`;
  }
  if (metric.endsWith('start_time_seconds')) return 'Restarted';
  const [from, to] = [before, after].map((value) => formatInUnit(value, unitOfChange(change), 3));
  const names = { ...measureNames, value: 'Value', percentile: `${Math.round(100 * quantile)}th percentile` };
  return `${names[measure]} ${after < before ? 'fell' : 'rose'} from ${from} to ${to}`;
}

interface CardProps {
  change: Change;
  rank: number;
  result: Result;
  /** Outside Explore: the filter that was compared, and how to get there. */
  filter?: string;
  onGo?: typeof go;
  /** Shades the time from this second on, instead of the compared range. */
  alertAt?: number;
}

export function ChangeCard({
  change,
  rank,
  result,
  filter: compared = currentFilter(),
  onGo = go,
  alertAt,
}: CardProps) {
  const { metric, measure, score, labels, query, alsoAt = [] } = change;
  const { grid, band } = useMemo(() => {
    const { baselineStart, start, end, step } = result;
    const shaded = alertAt === undefined ? { start, color: '#3b82f6' } : { start: alertAt, color: '#ef4444' };
    return { grid: { start: baselineStart, end, step }, band: { ...shaded, end } };
  }, [result, alertAt]);
  const name = nameOf(change);
  const open = () => {
    const time = timeParams({ rangeMs: 1000 * Math.round(grid.end - grid.start), endMs: 1000 * grid.end });
    // The other labels stay fixed, or the change might vanish in the sum.
    const by = ['instance', 'pod'].find((label) => label in labels) ?? Object.keys(labels)[0] ?? '';
    const fixed = Object.entries(labels).filter(([label, values]) => label !== by && values.length === 1);
    const filter = fixed.reduce((text, [label, [value = '']]) => withMatcher(text, label, value), compared);
    onGo({ view: '', metric, as: measure === 'percentile' ? 'percentiles' : measure, by, filter, ...time });
    scrollTo(0, 0);
  };
  return (
    <section className="card graph-card" aria-label={`${rank}. ${name}`}>
      <header>
        <button type="button" className="link" onClick={open}>
          <code>{name}</code>
        </button>
        {alertAt === undefined && <small className="muted">Score {score.toFixed(score < 10 ? 1 : 0)}</small>}
      </header>
      <p className="toolbar">
        <b>{summaryOf(change)}</b>
        {Object.entries(labels).flatMap(([label, values]) =>
          values.map((value) => (
            <LabelChip key={`${label}=${value}`} label={label} value={value} filter={compared} onGo={onGo} />
          )),
        )}
        {alsoAt.length > 0 && <AlsoAt times={alsoAt} result={result} />}
      </p>
      <MetricGraph
        drawing={{ queries: { '': query }, unit: unitOfChange(change) }}
        grid={grid}
        band={band}
        onZoom={(fromMs, endMs) => onGo(timeParams({ rangeMs: endMs - fromMs, endMs }))}
      />
    </section>
  );
}
