/** Finds one firing of an alert in the series ALERTS and ALERTS_FOR_STATE. Times are whole Unix seconds. */
import type { Labels, Series } from '../../api/types.ts';
import { equals, formatMatchers, isSubset, oneOf, seriesName } from '../../lib/matchers.ts';

export type Query = (
  query: string,
  times: { time: number } | { start: number; end: number; step: number },
) => Promise<Series[]>;

export interface Firing {
  /** As the rule produced them. */
  labels: Labels;
  activeAt: number;
  firedAt?: number;
  endedAt?: number;
}

const stepsMax = 500;
/** A restart or an edit of the rule can change an alert's start without ending it. */
const changesMax = 10;

const alertLabels = ({ metric: { __name__, alertstate, ...labels } }: Series) => labels;

/** The last second in which the query returns the series, by ever finer steps. */
async function lastSecond(
  query: Query,
  expr: string,
  start: number,
  end: number,
): Promise<number | undefined> {
  if (end < start) return undefined;
  const step = Math.max(1, Math.ceil((end - start) / stepsMax));
  const last = (await query(expr, { start, end, step }))[0]?.values?.at(-1)?.[0];
  return last === undefined || step === 1 ? last : lastSecond(query, expr, last, Math.min(end, last + step));
}

/** A link may have external labels that the series lacks, and may lack labels that alert_relabel_configs drops. */
async function seriesOf(query: Query, linked: Labels, at: number | undefined, now: number) {
  const { alertname = '', ...others } = linked;
  const optional = Object.entries(others).map(([name, value]) => oneOf(name, [value, '']));
  const selector = `ALERTS_FOR_STATE{${formatMatchers([equals('alertname', alertname), ...optional])}}`;
  const found = await query(`last_over_time(${selector}[${at === undefined ? '30d' : '5m'}])`, {
    time: (at ?? now) + 1,
  });
  const size = ({ metric }: Series) => Object.keys(metric).length;
  const [closest] = found
    .filter((one) => isSubset(alertLabels(one), linked))
    .sort((a, b) => size(b) - size(a));
  return closest ?? (found.length === 1 ? found[0] : undefined);
}

export async function findFiring(
  anySeries: Query,
  linked: Labels,
  at: number | undefined,
  now: number,
): Promise<Firing | undefined> {
  const series = await seriesOf(anySeries, linked, at, now);
  if (!series) return undefined;
  const labels = alertLabels(series);
  const query: Query = async (...asked) =>
    (await anySeries(...asked)).filter((one) => isSubset(alertLabels(one), labels));
  const state = seriesName({ ...labels, __name__: 'ALERTS_FOR_STATE' });
  const inState = (alertstate: string) => seriesName({ ...labels, __name__: 'ALERTS', alertstate });
  const activeAt = Number(series.value?.[1]);
  const until = async (value: number, from: number) =>
    (await lastSecond(query, `${state} == ${value}`, from + 1, now)) ?? from;
  let last = await until(activeAt, Math.max(at ?? 0, activeAt));
  for (let count = 0; count < changesMax && last < now; count++) {
    const [next] = await query(state, { time: last + 1 });
    if (!next) break;
    last = await until(Number(next.value?.[1]), last);
  }
  const wasFiring = `last_over_time(${inState('firing')}[${last - activeAt + 1}s])`;
  const [[fired], pendingUntil] = await Promise.all([
    query(wasFiring, { time: last + 1 }),
    lastSecond(
      query,
      `${inState('pending')} and ignoring (alertstate) ${state} == ${activeAt}`,
      activeAt + 1,
      last,
    ),
  ]);
  return {
    labels,
    activeAt,
    firedAt: fired && (pendingUntil ?? activeAt),
    endedAt: last < now ? last : undefined,
  };
}
