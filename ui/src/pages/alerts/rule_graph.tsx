import 'uplot/dist/uPlot.min.css';
import { inputLabels } from '../alert/sources.ts';
import { withinLabels } from '../query/expression.ts';
import '../query/query.css';
import { SegmentedControl, Stack } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { useMemo, useState } from 'react';
import { useLocation } from 'wouter';
import { post } from '../../api/client.ts';
import { useDefaultRange } from '../../api/oldest_sample.ts';
import type { Labels, Rule, Series } from '../../api/types.ts';
import { Loaded } from '../../components/feedback.tsx';
import { Card } from '../../components/layout.tsx';
import { ExpressionLink } from '../../components/values.tsx';
import { changesLink, targetFilter } from '../../lib/explore_links.ts';
import { formatBudget, formatCount } from '../../lib/format.ts';
import { seriesName } from '../../lib/matchers.ts';
import { formatDuration, formatTime, parseDuration } from '../../lib/time.ts';
import { useTimeZone } from '../../lib/url_state.ts';
import type { Firing } from '../alert/firing.ts';
import { Chart } from '../query/chart.tsx';
import { parseValue, timestamps, toLines } from '../query/chart_data.ts';
import { useEmptyReason } from '../query/empty_reason.tsx';
import { conditionOf, selectorsOf, unitOf } from '../query/expression.ts';
import { emptyPanel, timeGrid } from '../query/panel_state.ts';
import { historyRanges, rangeFor, resolutionSeconds, stateTime } from './state_times.ts';

const linesMax = 50;
const thresholdColor = '#ef4444';

type Drawn = Pick<Rule, 'name' | 'query' | 'labels' | 'duration'>;

/** The remaining budget, if this is the burn-rate alert of an SLO. */
export function budgetOf({ query }: Pick<Rule, 'query'>): string | undefined {
  const selector = selectorsOf(query)[0]?.selector ?? '';
  const budget = selector.replace(/^slo:sli_error:ratio_rate\w+/, 'slo:period_error_budget_remaining:ratio');
  return budget === selector ? undefined : budget;
}

async function load(rule: Drawn, alert: Firing | undefined, rangeMs: number, signal: AbortSignal) {
  const { labels, endedAt = Infinity } = alert ?? {};
  // The last step is now, so that an alert that has just begun is drawn.
  const end = Math.floor(Math.min(Date.now() / 1000, endedAt + rangeMs / 1000 / 5));
  const grid = { ...timeGrid({ ...emptyPanel, rangeMs }, end * 1000), start: end - rangeMs / 1000 };
  const budget = budgetOf(rule);
  const condition = conditionOf(budget ?? rule.query);
  // A state that lasted less than a step must show too.
  const alerts = seriesName({ ...labels, __name__: 'ALERTS', alertname: rule.name });
  const states = `max_over_time(${alerts}[${grid.step}s]) or ${alerts}`;
  const resolution = resolutionSeconds(rangeMs);
  const counts = `count_over_time(group by (alertstate) (${alerts})[${rangeMs}ms:${resolution}s])`;
  const own = (expr?: string) => expr && withinLabels(expr, inputLabels(labels ?? {}, rule));
  const responses = await Promise.all([
    ...[own(condition.value), own(condition.threshold), states].map((query) =>
      query === undefined ? undefined : post<{ result: Series[] }>('query_range', { query, ...grid }, signal),
    ),
    post<{ result: Series[] }>('query', { query: counts, time: end }, signal),
  ]);
  const [values = [], thresholds = [], history = [], totals = []] = responses.map(
    (response) => response?.data.result,
  );
  const warnings = [...new Set(responses.flatMap((response) => response?.warnings ?? []))];
  return {
    data: { grid, budget, condition, values, thresholds, history, totals, resolution, warnings },
    warnings,
  };
}

type RuleData = Awaited<ReturnType<typeof load>>['data'];

/** The value of a rule's expression beside its threshold, and the rule's state. `alert` narrows both to one alert. */
export default function RuleGraph({ rule, alert }: { rule: Drawn; alert?: Firing }) {
  const recent = useDefaultRange('1d', historyRanges);
  const [chosen, setRange] = useState(
    alert &&
      rangeFor(1000 * ((alert.endedAt ?? Date.now() / 1000) - alert.activeAt + (budgetOf(rule) ? 300 : 0))),
  );
  const range = chosen ?? recent ?? '';
  const labels = alert?.labels;
  const query = useQuery({
    queryKey: ['rule history', rule.name, rule.query, labels, range],
    queryFn: ({ signal }) => load(rule, alert, parseDuration(range) ?? emptyPanel.rangeMs, signal),
    enabled: range !== '',
    refetchInterval: range.endsWith('m') ? 5_000 : 60_000,
  });
  return (
    <Card
      title={budgetOf(rule) ? <Budget series={query.data?.data.values} /> : 'Value'}
      aside={
        <SegmentedControl
          size="xs"
          aria-label="Range"
          data={historyRanges}
          value={range}
          onChange={setRange}
        />
      }
      padded
    >
      <Loaded query={query} what="the rule's history">
        {(data) => <History rule={rule} labels={labels} data={data} />}
      </Loaded>
    </Card>
  );
}

function Budget({ series = [] }: { series?: Series[] }) {
  const left = Math.min(...series.map(({ values }) => parseValue(values?.at(-1)?.[1] ?? 'NaN')));
  return left < Infinity ? `Error budget: ${formatBudget(left)}` : 'Error budget';
}

function History({ rule, labels = {}, data }: { rule: Drawn; labels?: Labels; data: RuleData }) {
  const [, navigate] = useLocation();
  const compare = (fromMs: number, toMs: number) =>
    navigate(changesLink(targetFilter(labels, rule.query), toMs - fromMs, toMs));
  const { grid, budget, condition, values, thresholds } = data;
  const content = useMemo(() => {
    const limits = toLines(thresholds.slice(0, linesMax), grid).map((line) => ({
      ...line,
      labels: { threshold: condition.threshold ?? '', ...line.labels },
      color: thresholdColor,
      isDashed: true,
    }));
    const lines = [...toLines(values.slice(0, linesMax), grid), ...limits];
    return {
      grid,
      lines,
      exemplars: [],
      isStacked: false,
      startsAtZero: budget !== undefined,
      hasTimeline: true,
      unit: budget ? 'ratio' : unitOf(condition.value),
    };
  }, [grid, budget, condition, values, thresholds]);
  return (
    <Stack gap="xs" className="rule-graph">
      {values.length > 0 && <Chart content={content} warnings={data.warnings} onZoom={compare} />}
      <StateStrip {...data} />
      <p>
        <ExpressionLink expr={condition.value} tab="graph" />{' '}
        <span className="muted">
          {condition.threshold === undefined
            ? budget
              ? 'is the share of the budget that is left'
              : 'fires if it returns a series'
            : `fires if ${condition.operator} ${condition.threshold} (dashed)`}
          {rule.duration ? ` for ${formatDuration(rule.duration * 1000)}` : ''}.
          {condition.isPartial && ' The rule has further conditions, which are not drawn.'}
          {values.length === 0 ? (
            <NoSeries expr={condition.value} grid={grid} />
          ) : (
            matchMedia('(pointer: coarse)').matches || ' Drag across the graph to see what changed.'
          )}
          {values.length > linesMax && ` Showing ${linesMax} of ${formatCount(values.length)} series.`}
        </span>
      </p>
    </Stack>
  );
}

function NoSeries({ expr, grid }: { expr: string; grid: RuleData['grid'] }) {
  return ` It returned no series in this range. ${useEmptyReason({ expr, times: grid }).message}`;
}

function StateStrip({ history, grid, totals, resolution }: RuleData) {
  const [zone] = useTimeZone();
  const timesIn = (state: string) =>
    new Set(
      history.flatMap(({ metric, values = [] }) =>
        metric['alertstate'] === state ? values.map(([time]) => time) : [],
      ),
    );
  const [firing, pending] = [timesIn('firing'), timesIn('pending')];
  const spans: { state: string; from: number; steps: number }[] = [];
  for (const time of timestamps(grid)) {
    const state = firing.has(time) ? 'firing' : pending.has(time) ? 'pending' : 'inactive';
    const last = spans.at(-1);
    if (last?.state === state) last.steps++;
    else spans.push({ state, from: time, steps: 1 });
  }
  const summary = Object.entries({ firing, pending }).flatMap(([state, times]) => {
    const count = Number(totals.find(({ metric }) => metric['alertstate'] === state)?.value?.[1] ?? 0);
    return times.size === 0 ? [] : `${state} for ${stateTime(count, resolution)}`;
  });
  return (
    <div>
      <div className="state-strip">
        {spans.map(({ state, from, steps }) => (
          <span
            key={from}
            data-state={state}
            style={{ flex: steps }}
            title={`${state} between ${formatTime((from - grid.step) * 1000, zone)} and ${formatTime((from + (steps - 1) * grid.step) * 1000, zone)}`}
          />
        ))}
      </div>
      <p className="muted">State in this range: {summary.join(', ') || 'always inactive'}.</p>
    </div>
  );
}
