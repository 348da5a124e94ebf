import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { Child } from '../../harness/child.ts';
import { testDirectory } from '../../harness/nodes.ts';
import { serveFakeApi } from './fake_api.ts';

test('the kube-state exporter fails until it has all objects, follows changes, and reports a failing watch', async (t) => {
  const pod = (name: string) => ({ metadata: { name, namespace: 'shop', uid: name } });
  const api = await serveFakeApi(t, { pods: Array.from({ length: 600 }, (_, i) => pod(`web-${i}`)) });
  api.forbidden.add('jobs');
  const [port] = await freePorts(1);
  const command = [join(import.meta.dirname, '../../../bin/torchring'), 'exporter', 'kube-state'];
  const flags = [`--kubeconfig=${api.kubeconfig}`, `--web.listen-address=127.0.0.1:${port}`];
  const exporter = new Child('kube-state', [...command, ...flags], join(testDirectory(t), 'log'));
  exporter.start();
  t.after(() => exporter.kill());
  const expect = (status: number, pattern: RegExp): Promise<string> =>
    until(`${status} with ${pattern}`, async () => {
      const response = await fetch(`http://127.0.0.1:${port}/metrics`);
      const text = await response.text();
      return response.status === status && pattern.test(text) ? text : undefined;
    });
  await expect(503, /^jobs: .*403.*\n$/);
  api.forbidden.clear();
  assert.equal((await expect(200, /kube_pod_info/)).match(/^kube_pod_info/gm)?.length, 600);
  api.emit('pods', 'DELETED', pod('web-0'));
  api.emit('pods', 'ADDED', pod('new'));
  assert.doesNotMatch(await expect(200, /pod="new"/), /pod="web-0"/);
  api.forbidden.add('pods');
  api.endWatches();
  const stale = await expect(200, /torchring_kube_state_stale\{resource="pods"\} 1/);
  assert.match(stale, /pod="new"/);
  assert.match(stale, /kube_state_metrics_watch_total\{resource="pods",result="error"\} 1/);
  assert.equal(await exporter.stop(), 0);
});
