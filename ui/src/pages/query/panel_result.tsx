/** What a panel's queries returned: the series, and each query's error or its reason for being empty. */
import { Group } from '@mantine/core';
import { Download } from 'lucide-react';
import { Fragment, useDeferredValue, useMemo } from 'react';
import type { Series } from '../../api/types.ts';
import { FilterInput, IconButton } from '../../components/controls.tsx';
import { Notice } from '../../components/feedback.tsx';
import { download } from '../../lib/download.ts';
import { formatCount, formatSeconds } from '../../lib/format.ts';
import { compileFilter } from '../../lib/matchers.ts';
import { formatTime } from '../../lib/time.ts';
import { useTimeZone } from '../../lib/url_state.ts';
import { toCsv } from './csv.ts';
import { EmptyReason } from './empty_reason.tsx';
import { Explain } from './explain.tsx';
import { Graph, GraphOptions } from './graph.tsx';
import { ResultTable } from './result_table.tsx';
import type { PanelProps, PanelResult } from './use_panel_query.ts';

/** `isOutdated` means that the result is for other times than the panel's fields show. */
type Props = PanelProps & { result: PanelResult; isOutdated: boolean };

function timeText({ instant, grid }: PanelResult, zone: string): string {
  const text = (seconds: number) => formatTime(1000 * seconds, zone);
  return instant === undefined ? `from ${text(grid.start)} to ${text(grid.end)}` : `at ${text(instant)}`;
}

export function CanceledNotice({ result }: { result: PanelResult | undefined }) {
  const [zone] = useTimeZone();
  return (
    <Notice tone="warn" title="The query was canceled">
      {result && `The result below is still the one ${timeText(result, zone)}.`}
    </Notice>
  );
}

export function Result(props: Props) {
  const { panel, onChange, result } = props;
  const replace = (at: number, text: string) => {
    const [expr = '', ...more] = [panel.expr, ...panel.more].with(at, text);
    onChange({ expr, more });
  };
  const isExplained = panel.tab === 'explain';
  return (
    <>
      {result.outcomes.map(
        ({ at, name, error }) =>
          error && (
            <Notice key={at} tone="bad" title={`Query ${name} failed`}>
              {error}
            </Notice>
          ),
      )}
      {!isExplained && result.series.length > 0 && <SeriesResult {...props} />}
      {result.outcomes.map(({ at, name, expr, data, series }) => (
        <Fragment key={at}>
          {data && isExplained && name && <h2>Query {name}</h2>}
          {data && isExplained && <Explain data={data} />}
          {data && !isExplained && series.length === 0 && (
            <EmptyReason
              title={name && `Query ${name}: no data`}
              expr={expr}
              times={result.instant === undefined ? result.grid : { time: result.instant }}
              onUse={(text) => replace(at, text)}
            />
          )}
        </Fragment>
      ))}
    </>
  );
}

/** Excel reads UTF-8 only after a byte order mark. */
const downloadCsv = (series: Series[]) =>
  download('query.csv', 'text/csv;charset=utf-8', `\uFEFF${toCsv(series)}`);

function SeriesResult({ panel, onChange, result, isOutdated }: Props) {
  const [zone] = useTimeZone();
  const filter = useDeferredValue(panel.filter);
  const series = useMemo(() => {
    const matches = compileFilter(filter);
    return result.series.filter(({ metric }) => matches(metric));
  }, [result, filter]);
  return (
    <>
      <Group gap="8px 14px" fz="sm">
        <FilterInput
          label="Filter series"
          example={'job="node"'}
          value={panel.filter}
          onChange={(text) => onChange({ filter: text })}
        />
        {panel.tab === 'graph' && <GraphOptions panel={panel} onChange={onChange} />}
        <span className="muted" role="status">
          {filter && `${formatCount(series.length)} of `}
          {formatCount(result.series.length)} series
          {/* A graph has its times on its axis. */}
          {result.instant !== undefined && ` ${timeText(result, zone)}`} · {formatSeconds(result.seconds)}
        </span>
        <IconButton
          label="Export CSV"
          icon={Download}
          disabled={isOutdated}
          onClick={() => downloadCsv(series)}
        />
      </Group>
      {panel.tab === 'graph' ? (
        <Graph panel={panel} onChange={onChange} series={series} result={result} />
      ) : (
        <ResultTable series={series} />
      )}
    </>
  );
}
