import type { DataFrame, DisplayValue, Field, GrafanaTheme2 } from '@grafana/data';
import { type CSSProperties, createContext, lazy, type ReactNode, use } from 'react';
import {
  layered,
  listOf,
  type Panel,
  type Period,
  type Values,
} from '../../../../../src/server/dashboards/index.ts';
import type { Tone } from '../../../lib/colors.ts';
import { type EmptyQuery, useEmptyReason } from '../../query/empty_reason.tsx';
import { dataValues } from '../data/field_config.ts';
import { FileLink } from '../links.tsx';

export interface PanelProps {
  panel: Panel;
  frames: DataFrame[];
  period: Period;
  /** The longest step among the panel's queries. */
  stepMs: number;
  values: Values;
  theme: GrafanaTheme2;
  zone: string;
  width: number;
  height: number;
}

export const Markdown = lazy(() => import('../markdown.tsx'));

export function Placeholder({ tone = 'neutral', children }: { tone?: Tone; children: ReactNode }) {
  return (
    <div className="panel-placeholder toned" data-tone={tone}>
      {children}
    </div>
  );
}

/** The panel's first query, if none of its queries returned anything. */
export const EmptyQueryContext = createContext<EmptyQuery | undefined>(undefined);

export function NoData() {
  const query = use(EmptyQueryContext);
  return (
    <Placeholder>
      <div className="no-data">
        No data
        {query && <NoDataReason query={query} />}
      </div>
    </Placeholder>
  );
}

function NoDataReason({ query }: { query: EmptyQuery }) {
  const { message } = useEmptyReason(query);
  return <small title={message}>{message}</small>;
}

/** Sets `--color`, from which the style sheet derives readable text and backgrounds. */
export const colored = (color: string | undefined) => ({ '--color': color }) as CSSProperties;

export const Swatch = ({ color }: { color: string | undefined }) => (
  <span className="series-swatch" style={{ backgroundColor: color }} />
);

/** A value with its unit in smaller type. */
export function Figure({ display: { prefix, text, suffix } }: { display: DisplayValue }) {
  return (
    <>
      {prefix}
      {text}
      {suffix && <span className="unit">{suffix}</span>}
    </>
  );
}

/** The width of a figure in units of its font size. */
export const figureWidth = ({ prefix = '', text, suffix = '' }: DisplayValue) =>
  0.62 * (prefix.length + Math.max(2, String(text).length) + 0.7 * suffix.length + 0.3);

/** Wraps a value in its field's first data link. */
export function DataLink({
  frame,
  field,
  row,
  values,
  children,
}: {
  frame: DataFrame;
  field: Field;
  row: number;
  values: Values;
  children: ReactNode;
}) {
  const [link] = listOf(field.config.links);
  if (link === undefined) return children;
  return (
    <FileLink link={link} values={layered(dataValues(frame, field, row), values)}>
      {children}
    </FileLink>
  );
}

/** The column count and tile size that make `count` tiles largest, for an `aspect` of width by height. */
export function tiles(count: number, { panel, width, height }: PanelProps, aspect: number) {
  const sizeAt = (columns: number) => ({
    columns,
    width: width / columns,
    height: height / Math.ceil(count / columns),
  });
  const { orientation } = panel.options;
  if (orientation === 'horizontal' && height / count >= 18) return sizeAt(1);
  if (orientation === 'vertical' && width / count >= 60) return sizeAt(count);
  const scale = (size: { width: number; height: number }) => Math.min(size.width / aspect, size.height);
  return Array.from({ length: count }, (_, index) => sizeAt(index + 1)).reduce((a, b) =>
    scale(b) > scale(a) ? b : a,
  );
}
