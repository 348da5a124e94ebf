/** The 1,000 series of an application's pod. A tenth of them have a label value that no other pod has. */
import { familyOf } from '../../../kubernetes/support/exporters.ts';
import { randomText, type Series, SeriesList } from '../../../kubernetes/support/series.ts';

export const seriesPerPod = 1_000;
/** A tenth of the series, and the last in each body. */
export const requestSeriesPerPod = 100;
/** These come first. Their label `peer` has the pod's name in place of `podMark`. */
export const ownSeriesPerPod = 100;
export const podMark = '@';
/** This gauge is 0 during a job's incident. */
export const healthMetric = 'database_connected';
const bounds = '0.001 0.0025 0.005 0.01 0.025 0.05 0.1 0.25 0.5 1.0 2.5 5.0 10.0 30.0';

/** With `usual` values, 70% of the series never change, as in exporters and idle services. */
export type Values = 'usual' | 'changing';

export function podSeries(seed: number, values: Values): Series[] {
  const list = new SeriesList(seed);
  const isChanging = values === 'changing';
  const routes = Array.from({ length: 20 }, (_, i) => ({
    labels: { handler: `/api/v1/${randomText(seed + (i >> 1), 8)}`, method: i % 2 === 0 ? 'GET' : 'POST' },
    isBusy: isChanging || i % 4 === 0,
  }));
  const addPlain = (i: number): void => {
    const family = Math.floor(i / 10);
    const labels = i < ownSeriesPerPod ? { peer: `${podMark}-${i % 10}` } : { pool: `pool-${i % 10}` };
    const kind = family % (isChanging ? 2 : 6);
    if (kind === 0) list.counter(`app_operation_${family}_total`, 20, labels);
    else if (kind === 1) list.gauge(`app_buffer_${family}_bytes`, 1e7, labels);
    else list.constant(`app_setting_${family}`, family, labels);
  };
  let plain = 0;
  while (plain < ownSeriesPerPod) addPlain(plain++);
  list.constant(healthMetric, 1);
  for (const { labels, isBusy } of routes)
    list.histogram('http_request_duration_seconds', bounds, isBusy ? 5 : 0, labels);
  while (list.series.length < seriesPerPod - requestSeriesPerPod) addPlain(plain++);
  const rates = { 200: 5, 204: 1, 400: 0.1, 404: 0.1, 500: isChanging ? 0.1 : 0 };
  for (const { labels, isBusy } of routes)
    for (const [code, perSecond] of Object.entries(rates))
      list.counter('http_requests_total', isBusy ? perSecond : 0, { ...labels, code });
  return list.series;
}

/** The labels of a series in one pod, without those of the target. */
export function labelsIn(pod: string, { name, labels }: Series): Record<string, string> {
  const peer = labels['peer']?.replace(podMark, pod);
  return { ...labels, ...(peer !== undefined && { peer }), __name__: name };
}

export function exposition(series: readonly Series[], current: (one: Series) => number): string {
  const lines: string[] = [];
  for (const [family, members] of Map.groupBy(series, familyOf)) {
    lines.push(`# TYPE ${family}`);
    for (const one of members) {
      const labels = Object.entries(one.labels).map(([name, value]) => `${name}="${value}"`);
      lines.push(`${one.name}${labels.length === 0 ? '' : `{${labels.join()}}`} ${current(one)}`);
    }
  }
  return `${lines.join('\n')}\n`;
}
