/** "What changed?" for 15 minutes of a job of 50,000 series that are scraped every 15 s, on one node with one worker. */
import { encodeRemoteWrite } from '../../src/formats/remote/testing/encode_write.ts';
import type { ChangesView } from '../../src/query/explore/index.ts';
import { batchOf } from '../../test/e2e/explore/write_series.ts';
import { TestNodes } from '../../test/harness/nodes.ts';
import type { Figure } from '../figure.ts';
import { cpuMsOf } from '../peers/loaded.ts';
import { send } from '../peers/measure.ts';
import { generateIncident } from '../workload/incidents.ts';

const sliceMs = 300_000;
const seriesPerRequest = 10_000;

export default async function* changes(): AsyncGenerator<Figure> {
  const nodes = new TestNodes();
  try {
    const node = await nodes.start({ name: 'node', flags: [] });
    await node.ready();
    const { series, family, startMs, endMs } = generateIncident(2_000, 'bad pod', 50_000, Date.now());
    for (let fromMs = endMs - 19 * sliceMs; fromMs <= endMs; fromMs += sliceMs)
      for (let at = 0; at < series.length; at += seriesPerRequest) {
        const batch = batchOf(series.slice(at, at + seriesPerRequest), fromMs, fromMs + sliceMs);
        if (batch.refs.length > 0) await send(`${node.url}/api/v1/write`, encodeRemoteWrite(batch));
      }
    const form = new URLSearchParams({
      'match[]': '{job="app"}',
      start: `${startMs / 1000}`,
      end: `${endMs / 1000}`,
    });
    for (const run of ['first request', 'second request']) {
      const [beganMs, cpuMs] = [performance.now(), cpuMsOf(node.pid)];
      const response = await fetch(`${node.url}/api/v1/explore/changes?${form}`);
      if (!response.ok) throw new Error(await response.text());
      const { data } = (await response.json()) as { data: ChangesView };
      const [ms, usedMs] = [performance.now() - beganMs, cpuMsOf(node.pid) - cpuMs];
      const rank =
        1 +
        data.changes.findIndex(({ metric }) => metric.replace(/_(total|count|sum|bucket)$/, '') === family);
      if (rank === 0) throw new Error(`the cause ${family} is not listed`);
      const figure = `${run}: ${series.length} series, ${data.metrics} metrics, cause at rank ${rank}`;
      yield { figure, unit: 'ms', value: ms, max: 3_000 };
      yield { figure: `${run}: CPU time of the node`, unit: 'ms', value: usedMs };
    }
  } finally {
    await nodes.close();
  }
}
