/** Turns a panel's targets into requests to the query API. */
import { withMatchers } from './ad_hoc.ts';
import { interpolate, layered, type Values } from './interpolate.ts';
import { builtIns, intervalMs, type Period, roundStepMs } from './intervals.ts';
import type { Panel, Target } from './model.ts';

export interface PanelRequest extends Pick<Target, 'refId' | 'expr' | 'legend' | 'format'> {
  readonly startMs: number;
  readonly endMs: number;
  /** Undefined for an instant query, which is evaluated at `endMs`. */
  readonly stepMs: number | undefined;
}

/** Well below the 11,000 points that the API allows, also after rounding the step. */
const pointsMax = 2_500;

export function expressionOf({ expr, filters }: Target, values: Values): string {
  return withMatchers(
    interpolate(expr, values),
    filters.flatMap((name) => values.get(name)?.values ?? []).join(', '),
  );
}

/** A range starts and ends at multiples of its step, so that a refresh does not reshape the graph. */
export function requestsOf(
  panel: Panel,
  values: Values,
  period: Period,
  widthPixels: number,
): PanelRequest[] {
  const points = Math.min(pointsMax, Math.max(1, panel.maxDataPoints || widthPixels));
  return panel.targets.map((target): PanelRequest => {
    const minInterval = interpolate(target.minInterval, values);
    const minMs = intervalMs(minInterval) ?? period.scrapeIntervalMs;
    const stepMs = Math.max(minMs, roundStepMs(period, points) * target.intervalFactor);
    const scope = layered(builtIns({ ...period, stepMs }, minInterval), values);
    const common = {
      refId: target.refId,
      format: target.format,
      expr: expressionOf(target, scope),
      legend: interpolate(target.legend, scope, 'text'),
    };
    const aligned = (ms: number): number => Math.floor(ms / stepMs) * stepMs;
    const range = { ...common, startMs: aligned(period.startMs), endMs: aligned(period.endMs), stepMs };
    const instant = { ...common, startMs: period.endMs, endMs: period.endMs, stepMs: undefined };
    // A table shows one row for each series, so of the two it needs only the instant query.
    return target.isInstant && (!target.isRange || target.format === 'table') ? instant : range;
  });
}
