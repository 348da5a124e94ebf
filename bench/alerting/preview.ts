/**
 * The preview of one alert over a week of 1,000 series at a one-minute interval, beside the range query of its expression.
 * The alert has `for`, a templated annotation and a route that groups by job. Figures are the node's CPU time, as medians.
 */

import type { PreviewView } from '../../src/alerts/replay/index.ts';
import { TestNodes } from '../../test/harness/nodes.ts';
import type { Figure } from '../figure.ts';
import { bodiesOf } from '../peers/history_bodies.ts';
import { send } from '../peers/measure.ts';
import { cpuMsOf } from '../peers/process.ts';
import { SmallTargets } from '../workload/small_targets.ts';

const [weekMs, intervalMs, roundsAtOnce, runs] = [7 * 86_400_000, 60_000, 30, 5];
const alertmanager = `{route: {receiver: a, group_by: [job]}, receivers: [{name: a, webhook_configs: [{url: 'http://127.0.0.1:1/'}]}]}`;
const expressions = {
  'never fires': 'rate(requests_total[5m]) < 0',
  'each series fires daily': 'resets(requests_total[15m]) > 0',
  'all series always fire': 'rate(requests_total[5m]) >= 0',
};

const median = (values: number[]): number => values.sort((a, b) => a - b)[values.length >> 1] as number;

export default async function* preview(): AsyncGenerator<Figure> {
  const nodes = new TestNodes();
  try {
    const flags = [
      '--query.cache-size=0',
      '--query.max-memory=2GB',
      `--alertmanager.config.file=${nodes.file('am.yml', alertmanager)}`,
    ];
    const node = await nodes.start({ name: 'node', flags });
    await node.ready();
    const endMs = Date.now();
    const source = new SmallTargets({
      targets: 200,
      seriesPerTarget: 5,
      startMs: endMs - weekMs,
      intervalMs,
    });
    while (source.nowMs < endMs)
      for (const body of bodiesOf(source, roundsAtOnce)) await send(`${node.url}/api/v1/write`, body);
    const week = { start: String((endMs - weekMs) / 1000), end: String(endMs / 1000) };
    const measure = async (path: string, form: object, cpuMs: number[]): Promise<Blob> => {
      const beforeMs = cpuMsOf(node.pid);
      const body = new URLSearchParams({ ...week, ...form });
      const response = await fetch(`${node.url}/api/v1/${path}`, {
        method: 'POST',
        body,
        headers: { 'accept-encoding': 'identity' },
      });
      if (!response.ok) throw new Error(await response.text());
      const result = await response.blob();
      cpuMs.push(cpuMsOf(node.pid) - beforeMs);
      return result;
    };
    for (const [name, expr] of Object.entries(expressions)) {
      const rule = {
        alert: 'A',
        expr,
        for: '5m',
        annotations: { summary: '{{ $labels.instance }}: {{ $value | humanize }}' },
      };
      const rules = JSON.stringify({ groups: [{ name: 'g', interval: '1m', rules: [rule] }] });
      const [ofQuery, ofPreview]: [number[], number[]] = [[], []];
      let view: PreviewView | undefined;
      for (let run = 0; run < runs; run++) {
        await measure('query_range', { query: expr, step: '60' }, ofQuery);
        view = JSON.parse(await (await measure('rules/preview', { rules }, ofPreview)).text()).data;
      }
      if (view?.rules[0]?.error !== undefined) throw new Error(view.rules[0].error);
      const peerValue = median(ofQuery);
      yield {
        figure: `${name} (${view?.rules[0]?.firingCount} periods)`,
        unit: 'ms',
        value: median(ofPreview),
        max: 2 * peerValue,
        peer: 'range query',
        peerValue,
      };
    }
  } finally {
    await nodes.close();
  }
}
