/** Query steps and the built-in variables that follow from a time range. */
import { rawValue, type Value } from './interpolate.ts';

export interface Period {
  readonly startMs: number;
  readonly endMs: number;
  readonly scrapeIntervalMs: number;
}

const unitMs = { y: 31_536e6, w: 6_048e5, d: 864e5, h: 36e5, m: 6e4, s: 1e3, ms: 1 };

/** Milliseconds of an interval such as `1m`, `>1m` or `1m30s`. A bare number is in seconds. */
export function intervalMs(text: string): number | undefined {
  const parts = /^\d+$/.test(text) ? `${text}s` : text;
  let sum = 0;
  for (const [, count, unit] of parts.matchAll(/(\d+(?:\.\d+)?)(ms|[smhdwy])/g))
    sum += Number(count) * unitMs[unit as keyof typeof unitMs];
  return sum >= 1 ? Math.round(sum) : undefined;
}

function intervalText(ms: number): string {
  const [unit, size] = Object.entries(unitMs).find(([, one]) => ms % one === 0) ?? ['ms', 1];
  return `${Math.round(ms / size)}${unit}`;
}

const roundSteps = '1s 2s 5s 10s 15s 20s 30s 1m 2m 5m 10m 15m 20m 30m 1h 2h 3h 6h 12h 1d 1w 30d 1y'
  .split(' ')
  .flatMap((text) => intervalMs(text) ?? []);

/** The round step that divides the period into about `points` parts. */
export function roundStepMs({ startMs, endMs }: Period, points: number): number {
  const exact = (endMs - startMs) / points;
  return roundSteps.reduce((best, step) => (Math.abs(step - exact) <= Math.abs(best - exact) ? step : best));
}

/** `minInterval` is a panel's; like Grafana, `$__rate_interval` takes it for the scrape interval. */
export function builtIns(period: Period & { readonly stepMs: number }, minInterval = ''): Map<string, Value> {
  const { startMs, endMs, scrapeIntervalMs } = period;
  const minMs = intervalMs(minInterval) ?? scrapeIntervalMs;
  const stepMs = Math.max(period.stepMs, minMs);
  const rateMs = Math.max(stepMs + minMs, 4 * minMs);
  const rangeSeconds = Math.round((endMs - startMs) / 1000);
  const texts = {
    __interval: intervalText(stepMs),
    __interval_ms: stepMs,
    __rate_interval: intervalText(rateMs),
    __rate_interval_ms: rateMs,
    __range: `${rangeSeconds}s`,
    __range_s: rangeSeconds,
    __range_ms: endMs - startMs,
    __from: startMs,
    __to: endMs,
  };
  return new Map(Object.entries(texts).map(([name, text]) => [name, rawValue(text)]));
}

/** The value of an interval variable that is set to "auto". */
export const autoInterval = (period: Period, steps: number, min: string): string =>
  intervalText(Math.max(roundStepMs(period, steps), intervalMs(min) ?? 0));
