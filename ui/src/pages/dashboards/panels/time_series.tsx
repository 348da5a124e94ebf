import { fieldReducers } from '@grafana/data';
import { useMemo } from 'react';
import { at, fieldsOf, textOf, textsOf } from '../../../../../src/server/dashboards/index.ts';
import { formatted, nameOf } from '../data/field_config.ts';
import { align } from '../data/lines.ts';
import { reduced } from '../data/reduce.ts';
import { type PanelProps, Placeholder } from './common.tsx';
import { useIsolation, WithLegend } from './legend.tsx';
import { isHiddenFrom, lineChart, lineColor } from './line_chart.ts';
import { TimePlot } from './time_plot.tsx';

const reducerTitle = (id: string) =>
  fieldReducers.getIfExists(id)?.name.replace(' *', '') ?? id.replace(' *', '');

export function TimeSeries(props: PanelProps) {
  const { panel, frames, stepMs, theme, width } = props;
  const aligned = useMemo(() => align(frames, stepMs), [frames, stepMs]);
  const isolation = useIsolation(aligned.lines.map(({ field }) => nameOf(field)));
  const { selected } = isolation;
  const chart = useMemo(() => {
    const lines = aligned.lines.filter(
      ({ field }) => selected?.includes(nameOf(field)) ?? !isHiddenFrom(field, 'viz'),
    );
    return lineChart({ ...aligned, lines }, panel.options, theme);
  }, [aligned, selected, panel, theme]);
  if (aligned.lines.length === 0) return <Placeholder>The result has no time series</Placeholder>;
  const reducers = textsOf(at(panel.options, 'legend.calcs')).filter((id) => fieldReducers.getIfExists(id));
  const entries = aligned.lines
    .filter(({ field }) => !isHiddenFrom(field, 'legend'))
    .map(({ field }) => ({
      name: nameOf(field),
      color: lineColor(field, theme),
      cells: reducers.map((id) => {
        const value = reduced(field, id);
        return { value: Number(value), text: /count/i.test(id) ? String(value) : formatted(field, value) };
      }),
    }));
  const legend = {
    ...fieldsOf(panel.options['legend']),
    sortBy: reducerTitle(textOf(at(panel.options, 'legend.sortBy'))),
  };
  return (
    <WithLegend
      {...isolation}
      selected={
        selected ?? aligned.lines.flatMap(({ field }) => (isHiddenFrom(field, 'viz') ? [] : nameOf(field)))
      }
      options={{ legend }}
      width={width}
      columns={reducers.map(reducerTitle)}
      entries={entries}
    >
      {chart.series.length > 0 ? (
        <TimePlot {...props} chart={chart} />
      ) : (
        <Placeholder>Select a series in the legend</Placeholder>
      )}
    </WithLegend>
  );
}
