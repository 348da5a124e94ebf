/** Replays the dashboards against two real nodes, the node exporter and a stand-in for a kubelet. */

import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { watchedMetrics } from '../../../src/services/status/builtin/conditions.ts';
import { query } from '../../harness/api.ts';
import { Child } from '../../harness/child.ts';
import { startCluster, testDirectory } from '../../harness/nodes.ts';
import { readDashboard, replayDashboard, replayDataSource } from './grafana.ts';

const path = (relative: string) => fileURLToPath(new URL(`../../../${relative}`, import.meta.url));

/** Series as a kubelet, its cAdvisor and kube-state-metrics name and label them. */
function kubeletMetrics(): string {
  const counter = Date.now() / 1000;
  const pod = 'namespace="shop",pod="web-0"';
  const container = `{container="web",id="/kubepods/pod1/web",${pod}}`;
  const claim = '{namespace="shop",persistentvolumeclaim="data"}';
  return `machine_cpu_cores 4
machine_memory_bytes 8e9
container_cpu_usage_seconds_total{container="",cpu="total",id="/"} ${counter}
container_memory_working_set_bytes{container="",id="/"} 2e9
container_cpu_usage_seconds_total${container} ${counter / 2}
container_cpu_cfs_periods_total${container} ${counter * 10}
container_cpu_cfs_throttled_periods_total${container} ${counter}
container_memory_working_set_bytes${container} 1e8
container_spec_memory_limit_bytes${container} 4e8
container_network_receive_bytes_total{container="",interface="eth0",${pod}} ${counter}
container_network_transmit_bytes_total{container="",interface="eth0",${pod}} ${counter}
kubelet_volume_stats_used_bytes${claim} 1e9
kubelet_volume_stats_available_bytes${claim} 3e9
kube_pod_info{created_by_kind="StatefulSet",created_by_name="web",${pod}} 1
kube_pod_status_phase{phase="Running",${pod}} 1
kube_pod_status_ready{condition="true",${pod}} 0
kube_pod_container_status_restarts_total{container="web",${pod}} ${counter}
`;
}

async function assertDiskUseAsDf(url: string): Promise<void> {
  const [quoted = ''] =
    /"sort_desc.*node_filesystem.*"/.exec(
      readFileSync(path('deploy/grafana/dashboards/machine.json'), 'utf8'),
    ) ?? [];
  const { data } = await query(url, JSON.parse(quoted).replaceAll('="$instance"', '!=""'));
  const { metric, value } = data?.result[0] ?? assert.fail('no file system');
  const df = execFileSync('df', ['-P', metric['mountpoint'] ?? ''], { encoding: 'utf8' });
  // Other processes may have written since the scrape.
  assert.ok(Math.abs(100 * Number(value?.[1]) - Number(/(\d+)%/.exec(df)?.[1])) < 1.5, `${value} but ${df}`);
}

test('every dashboard query returns data', { skip: process.platform !== 'linux' }, async (context) => {
  const directory = testDirectory(context);
  const [kubeletPort = 0, exporterPort] = await freePorts(2);
  const kubelet = createServer((_, response) =>
    response.setHeader('content-type', 'text/plain').end(kubeletMetrics()),
  );
  await once(kubelet.listen(kubeletPort, '127.0.0.1'), 'listening');
  context.after(() => kubelet.close().closeAllConnections());
  const exporterWords = [
    path('bin/torchring'),
    'exporter',
    'node',
    `--web.listen-address=127.0.0.1:${exporterPort}`,
  ];
  const exporter = new Child('exporter', exporterWords, join(directory, 'exporter.log'));
  exporter.start();
  context.after(() => exporter.kill());

  const configFile = join(directory, 'prometheus.yml');
  const config = {
    global: { scrape_interval: '2s', evaluation_interval: '2s' },
    rule_files: [path('deploy/rules/torchring.yml')],
    scrape_configs: [
      { job_name: 'torchring', file_sd_configs: [{ files: ['nodes.json'], refresh_interval: '1s' }] },
      { job_name: 'node', static_configs: [{ targets: [`127.0.0.1:${exporterPort}`] }] },
      {
        job_name: 'kubelet',
        static_configs: [{ targets: [`127.0.0.1:${kubeletPort}`], labels: { node: 'worker-1' } }],
      },
    ],
  };
  writeFileSync(configFile, JSON.stringify(config));
  const nodes = await startCluster(context, 2, configFile, [
    `--alertmanager.config.file=${path('deploy/compose/alertmanager.yml')}`,
    `--storage.bucket.url=${testDirectory(context)}`,
  ]);
  writeFileSync(
    join(directory, 'nodes.json'),
    JSON.stringify([{ targets: nodes.map(({ url }) => new URL(url).host) }]),
  );

  const url = nodes[0]?.url ?? '';
  for (const name of ['kubernetes', 'hosts', 'machine', 'torchring']) {
    assert.ok((await until(name, () => replayDashboard(url, readDashboard(name)))) > 10);
  }
  await replayDataSource(url);
  await assertDiskUseAsDf(url);

  await context.test('the built-in alerts and the alert rules use metrics that a node exports', async () => {
    const read = async (route: string) => (await fetch(`${url}/${route}`)).text();
    const exported = await read('metrics');
    const { data } = JSON.parse(await read('api/v1/rules')) as {
      data: { groups: { rules: { query: string }[] }[] };
    };
    const queries = data.groups.flatMap(({ rules }) => rules.map(({ query }) => query)).join(' ');
    const ofRules = queries.match(/\b(?:torchring|prometheus|alertmanager|process)_\w+/g) ?? assert.fail();
    const names = [...ofRules, ...watchedMetrics.map(({ name }) => name)];
    assert.deepEqual(
      names.filter((name) => !exported.includes(`# TYPE ${name} `)),
      [],
    );
  });
});
