/** One metric, broken down by its labels. */
import { Button, NativeSelect, SegmentedControl } from '@mantine/core';
import { ArrowLeft, BellPlus, ChartLine } from 'lucide-react';
import { Link, useLocation } from 'wouter';
import { useRuleVerb } from '../../api/session.ts';
import { type Column, DataTable, numberColumn } from '../../components/data_table.tsx';
import { Loaded, Loading } from '../../components/feedback.tsx';
import { Card } from '../../components/layout.tsx';
import { formatInUnit } from '../../lib/format.ts';
import { labelValue } from '../../lib/matchers.ts';
import { alertEditorLink, useParam } from '../../lib/url_state.ts';
import type { Line } from '../query/chart_data.ts';
import { writePanels } from '../query/panel_state.ts';
import { useAllMetadata } from '../query/use_metadata.ts';
import { ruleGrid, useBuiltIns } from '../query/variables.ts';
import { linesMax, MetricGraph, useDrawing } from './metric_graph.tsx';
import { drawingOf, type Metric, measureNames, metricOf, selectorFor } from './metric_queries.ts';
import { filterWith, go, type Selection, selectorOfMatchers, useLabels } from './use_selection.ts';

export function MetricDetails({ name, selection }: { name: string; selection: Selection }) {
  const names = useLabels(selection, selectorOfMatchers(selection.matchers), '__name__');
  const metadata = useAllMetadata();
  if (!metadata.isFetched) return <Loading />;
  return (
    <Loaded query={names} what="metric names">
      {(all) => <Details metric={metricOf(name, new Set(all), metadata.data?.data)} selection={selection} />}
    </Loaded>
  );
}

function Details({ metric, selection }: { metric: Metric; selection: Selection }) {
  const { matchers, grid } = selection;
  const [by, setBy] = useParam('by', '', { push: true });
  const [chosen, choose] = useParam('as');
  const measure = metric.measures.find((one) => one === chosen) ?? metric.measures[0];
  const labels = (useLabels(selection, selectorFor(metric.name, matchers)).data?.data ?? []).filter(
    (label) => !label.startsWith('__') && !(label === 'le' && metric.type === 'classic'),
  );
  const drawing = drawingOf(metric, measure, matchers, by);
  const texts =
    useDrawing(drawing, grid, { isGrouped: by !== '' }).data?.texts ?? Object.values(drawing.queries);
  return (
    <>
      <section className="card query-panel" aria-label={metric.family}>
        <div className="toolbar">
          <Button size="xs" leftSection={<ArrowLeft />} onClick={() => go({ metric: '', by: '', as: '' })}>
            All metrics
          </Button>
          <h2>
            <code>{metric.family}</code>
          </h2>
          <span className="muted">{metric.help}</span>
        </div>
        <div className="toolbar">
          <SegmentedControl
            size="xs"
            aria-label="Measure"
            data={metric.measures.map((value) => ({ value, label: measureNames[value] }))}
            value={measure}
            onChange={choose}
          />
          <NativeSelect
            size="xs"
            aria-label="Break down by"
            data={[...new Set(['', ...labels, by])].map((value) => ({
              value,
              label: value ? `By ${value}` : 'All series together',
            }))}
            value={by}
            onChange={(event) => setBy(event.target.value)}
          />
          <Actions texts={texts} title={metric.family} selection={selection} />
        </div>
        <MetricGraph
          drawing={drawing}
          grid={grid}
          isGrouped={by !== ''}
          legend={(lines) => (by || lines.length > 1) && <Legend lines={lines} by={by} unit={drawing.unit} />}
        />
        <code className="muted">{texts[0]}</code>
      </section>
      <div className="graph-grid">
        {labels
          .filter((label) => label !== by)
          .map((label) => (
            <section key={label} className="card graph-card" aria-label={`By ${label}`}>
              <header>
                <button
                  type="button"
                  className="link"
                  onClick={() => {
                    setBy(label);
                    scrollTo(0, 0);
                  }}
                >
                  By <code>{label}</code>
                </button>
              </header>
              <MetricGraph drawing={drawingOf(metric, measure, matchers, label)} grid={grid} isGrouped />
            </section>
          ))}
      </div>
    </>
  );
}

function Actions({ texts, title, selection }: { texts: string[]; title: string; selection: Selection }) {
  const [, navigate] = useLocation();
  const withBuiltIns = useBuiltIns();
  const [expr = '', ...more] = texts;
  const params = new URLSearchParams();
  writePanels(params, [{ ...selection.panel, expr, more }]);
  const createAlert = async () =>
    navigate(alertEditorLink(await Promise.all(texts.map((text) => withBuiltIns(text, ruleGrid))), title));
  return (
    <>
      <Button size="xs" component={Link} href={`/query?${params}`} leftSection={<ChartLine />}>
        Open in Query
      </Button>
      <Button size="xs" leftSection={<BellPlus />} onClick={createAlert}>
        {useRuleVerb('Create')} alert
      </Button>
    </>
  );
}

function Legend({ lines, by, unit }: { lines: Line[]; by: string; unit: string }) {
  const format = (value: number) => formatInUnit(value, unit, 3);
  const textOf = ({ labels }: Line) =>
    labelValue(labels, by || ('quantile' in labels ? 'quantile' : 'percentile'));
  const columns: Column<Line>[] = [
    {
      title: by || 'Percentile',
      sortBy: textOf,
      cell: (line) => (
        <span className="legend-entry">
          <span className="swatch" style={{ background: line.color }} />
          {by ? (
            <button
              type="button"
              className="link"
              title="Filter by this value"
              onClick={() => go({ filter: filterWith(by, textOf(line)), by: '' })}
            >
              <code>{textOf(line) || '(none)'}</code>
            </button>
          ) : (
            textOf(line)
          )}
        </span>
      ),
    },
    numberColumn('Min', ({ min }) => min, format),
    numberColumn('Max', ({ max }) => max, format),
    numberColumn('Last', ({ last }) => last, format),
  ];
  return (
    lines.length > 0 && (
      <>
        <Card>
          <DataTable label="Legend" rows={lines} columns={columns} maxHeight={230} />
        </Card>
        {lines.length === linesMax && (
          <small className="muted">
            The {linesMax} highest values of {by} are shown.
          </small>
        )}
      </>
    )
  );
}
