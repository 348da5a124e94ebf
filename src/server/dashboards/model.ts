/** A Grafana dashboard of any schema version, in one form. */
import type { Fields } from './json.ts';

export interface Variable {
  readonly name: string;
  readonly label: string;
  readonly type: string;
  readonly query: string;
  readonly regex: string;
  /** Grafana's code for the order of the options. */
  readonly sort: number;
  readonly isPrometheus: boolean;
  readonly isHidden: boolean;
  /** The selection that was saved with the dashboard. */
  readonly current: readonly string[];
  readonly isMulti: boolean;
  readonly hasAll: boolean;
  readonly allValue: string;
  /** Options that a query variable has besides the query's results. */
  readonly staticOptions: readonly { readonly value: string; readonly text: string }[];
  readonly hasStaticOptionsLast: boolean;
  /** Completes "variable $name …" if its values may differ from those in Grafana; otherwise empty. */
  readonly unsupported: string;
  /** Set if an interval variable offers "auto". */
  readonly auto: { readonly steps: number; readonly min: string } | undefined;
}

/** A visible Prometheus query. */
export interface Target {
  readonly refId: string;
  readonly expr: string;
  readonly legend: string;
  /** `time_series`, `table` or `heatmap`. */
  readonly format: string;
  readonly isInstant: boolean;
  readonly isRange: boolean;
  readonly minInterval: string;
  readonly intervalFactor: number;
  /** The ad hoc variables of its data source. */
  readonly filters: readonly string[];
}

/** In Grafana's grid of 24 columns. */
export interface GridPosition {
  readonly x: number;
  readonly y: number;
  readonly w: number;
  readonly h: number;
}

export interface Panel {
  readonly id: string;
  /** Old types are replaced by their successors, such as `graph` by `timeseries`. */
  readonly type: string;
  readonly title: string;
  readonly description: string;
  readonly grid: GridPosition;
  readonly isTransparent: boolean;
  readonly targets: readonly Target[];
  /** The data source type of each query that is not for Prometheus. */
  readonly otherSources: readonly string[];
  /** A library panel whose content is not in the file. */
  readonly isMissing: boolean;
  /** The variable that the panel is repeated for, or empty. */
  readonly repeat: string;
  /** Undefined if the copies keep the panel's width and stand below each other. */
  readonly repeatsPerLine: number | undefined;
  /** The `conditionalRendering` groups of the panel and of the tabs and rows around it. */
  readonly conditions: readonly Fields[];
  /** Settings in the file that change its values and have no place in this model. */
  readonly ignored: readonly string[];
  readonly maxDataPoints: number | undefined;
  readonly timeFrom: string;
  readonly timeShift: string;
  readonly hidesTimeOverride: boolean;
  readonly defaults: Fields;
  readonly overrides: readonly Fields[];
  readonly options: Fields;
  readonly transformations: readonly Fields[];
  readonly links: readonly Fields[];
}

export interface Row {
  /** Undefined for panels outside any row. */
  readonly title: string | undefined;
  readonly isCollapsed: boolean;
  /** The variables that it is repeated for, the outermost first. */
  readonly repeats: readonly string[];
  /** The variables that belong to it or to the tabs and rows around it. */
  readonly variables: readonly string[];
  /** Set if the panels fill this many columns in their order, instead of having positions. */
  readonly columns: number | undefined;
  readonly panels: readonly Panel[];
}

export interface Dashboard {
  readonly uid: string;
  readonly title: string;
  readonly description: string;
  readonly tags: readonly string[];
  readonly from: string;
  readonly to: string;
  readonly refresh: string;
  /** The zone in which `now/d` begins; empty for the viewer's. */
  readonly zone: string;
  /** How far the end of a range up to `now` lies in the past. */
  readonly nowDelay: string;
  readonly variables: readonly Variable[];
  readonly rows: readonly Row[];
  /** Each enabled annotation query, as a panel with one target. */
  readonly annotations: readonly Panel[];
  readonly links: readonly Fields[];
}

export const gridColumns = 24;

export const panelsOf = ({ rows }: Dashboard): Panel[] => rows.flatMap(({ panels }) => panels);
