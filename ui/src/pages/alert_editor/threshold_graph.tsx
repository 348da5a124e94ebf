/** The value of the alert's query beside its threshold. */
import { keepPreviousData, useQuery } from '@tanstack/react-query';
import { useMemo } from 'react';
import { postAs } from '../../api/client.ts';
import type { Series } from '../../api/types.ts';
import { formatCount } from '../../lib/format.ts';
import { formatDuration } from '../../lib/time.ts';
import { Chart } from '../query/chart.tsx';
import { type Line, timestamps, toLines } from '../query/chart_data.ts';
import { conditionOf, unitOf } from '../query/expression.ts';
import { emptyPanel, type TimeGrid, timeGrid } from '../query/panel_state.ts';
import { roundTo } from './advice.ts';
import { type Draft, isRecording } from './draft.ts';
import type { Scope } from './requests.ts';
import { readThreshold } from './thresholds.ts';

const linesMax = 50;

/** A condition without a threshold field may still start with a comparison. */
export const drawnCondition = (draft: Draft) =>
  draft.operator || isRecording(draft) ? draft : conditionOf(draft.value);

/** A long step would skip the spikes that make the alert fire, so each point is then the extreme of its step. */
export function useValues(draft: Draft, { start, end, tenant }: Scope) {
  const { value, operator = '', threshold } = drawnCondition(draft);
  const grid = { start, end, step: timeGrid({ ...emptyPanel, rangeMs: (end - start) * 1000 }, 0).step };
  const isZeroTest = operator === '==' && Number(threshold) === 0;
  const extreme = operator.startsWith('<') || isZeroTest ? 'min' : 'max';
  const isReduced = grid.step > 60;
  const query = isReduced
    ? `${extreme}_over_time((${value}\n)[${grid.step}s:${Math.max(60, grid.step / 30)}s])`
    : value;
  return useQuery({
    queryKey: ['alert values', query, extreme, grid, tenant],
    queryFn: async ({ signal }) => {
      // Makes a syntax error name its position in the text as typed.
      await postAs(tenant, 'format_query', { query: value }, signal);
      const { data, warnings } = await postAs<{ result: Series[] }>(
        tenant,
        'query_range',
        { query, ...grid },
        signal,
      );
      const all = toLines(data.result, grid).sort((a, b) =>
        extreme === 'min' ? a.min - b.min : b.max - a.max,
      );
      const word = extreme === 'min' ? 'lowest' : 'highest';
      const notes = [
        all.length > linesMax
          ? `The ${linesMax} ${word} of ${formatCount(all.length)} series.`
          : `${all.length} series.`,
        isReduced ? `Each point is the ${word} value in ${formatDuration(grid.step * 1000)}.` : '',
      ];
      const first = data.result.reduce((min, { values }) => Math.min(min, values?.[0]?.[0] ?? start), end);
      // A preview over mostly missing history looks quieter than the rule is.
      const shortHistoryMs =
        all.length > 0 && first > (start + end) / 2 ? (end - first + grid.step) * 1000 : undefined;
      return { value, grid, shortHistoryMs, lines: all.slice(0, linesMax), note: notes.join(' '), warnings };
    },
    enabled: value.trim() !== '',
    placeholderData: keepPreviousData,
    staleTime: Infinity,
    retry: false,
  });
}

function level(name: string, text: string, query: string, color: string, grid: TimeGrid): Line[] {
  const value = Number(readThreshold(text, query).number);
  if (Number.isNaN(value)) return [];
  return [
    {
      name,
      labels: { [name]: text },
      color,
      isDashed: true,
      values: timestamps(grid).map(() => value),
      min: value,
      max: value,
      last: value,
    },
  ];
}

interface Props {
  values: NonNullable<ReturnType<typeof useValues>['data']>;
  threshold?: string;
  before?: string;
  onPick?: (threshold: string) => void;
}

export function ThresholdGraph({
  values: { value, grid, lines, warnings },
  threshold = '',
  before = '',
  onPick,
}: Props) {
  const content = useMemo(() => {
    const levels = [
      ...level('before', before, value, '#8b8fa3', grid),
      ...level('threshold', threshold, value, '#ef4444', grid),
    ];
    return {
      grid,
      lines: [...lines, ...levels],
      exemplars: [],
      isStacked: false,
      startsAtZero: false,
      unit: unitOf(value),
      isThresholdPicker: true,
      hasTimeline: true,
    };
  }, [value, grid, lines, threshold, before]);
  return (
    <Chart
      content={content}
      warnings={warnings}
      onPick={(picked, precision) => onPick?.(roundTo(picked, precision))}
    />
  );
}
