/** A real node that reads Prometheus Operator objects from a loopback API server. */

import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { rootCertificates } from 'node:tls';
import { parse } from 'yaml';
import { until, waitMs } from '../../../src/lib/base/testing/until.ts';
import { query } from '../../harness/api.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { serveProvider } from '../discovery/provider.ts';
import { serveFakeApi } from './fake_api.ts';

/** kube-prometheus' `manifests/`, or its ServiceMonitors and PrometheusRules alone. */
const manifests = process.env['TORCHRING_KUBE_PROMETHEUS_DIR'];

async function startNode(t: TestContext, objects: Record<string, object[]>, flags: string[]) {
  const api = await serveFakeApi(t, objects);
  const nodes = new TestNodes(t);
  const { directory } = nodes;
  const files = {
    'prometheus.yml': 'global: {scrape_interval: 1s, evaluation_interval: 2s}',
    'alertmanager.yml': '{route: {receiver: nobody, group_wait: 0s}, receivers: [{name: nobody}]}',
    token: 'account-token',
    'ca.crt': rootCertificates[0] ?? '',
  };
  for (const [name, text] of Object.entries(files)) nodes.file(name, text);
  const node = await nodes.start({
    name: 'node',
    environment: { TORCHRING_SERVICE_ACCOUNT_DIR: directory },
    flags: [
      `--alertmanager.config.file=${directory}/alertmanager.yml`,
      `--kubernetes.kubeconfig=${api.kubeconfig}`,
      '--cluster.shards=4',
      '--operator.enable',
      '--operator.service-account-namespace=monitoring',
      ...flags,
    ],
  });
  await node.ready();
  const { url } = node;
  const text = async (path: string) => (await node.get(path)).text();
  return { api, url, text };
}

test('objects scrape with the service account, page their own receiver, and add dashboards', async (t) => {
  let page: string | undefined;
  const server = await serveProvider(t, ({ path, headers, body }, response) => {
    if (path === '/page') page = body;
    response.setHeader('content-type', 'text/plain');
    return headers.authorization === 'Bearer account-token' ? 'orders{namespace="bank"} 7\n' : '';
  });
  const object = (namespace: string, spec: object) => ({ metadata: { namespace, name: 'web' }, spec });
  const scrape = {
    honorLabels: true,
    staticConfigs: [{ targets: [new URL(server).host] }],
    authorization: { credentialsFile: '/var/run/secrets/kubernetes.io/serviceaccount/token' },
  };
  const rules = { groups: [{ name: 'g', rules: [{ alert: 'Orders', expr: 'orders' }] }] };
  const routing = {
    route: { receiver: 'r' },
    receivers: [{ name: 'r', webhookConfigs: [{ url: `${server}/page` }] }],
  };
  const { api, url, text } = await startNode(
    t,
    {
      scrapeconfigs: [object('monitoring', scrape), object('shop', scrape)],
      prometheusrules: [object('monitoring', rules), object('shop', rules)],
      alertmanagerconfigs: [object('monitoring', routing)],
      configmaps: [
        { ...object('shop', {}), data: { 'a.json': '{"title": "Checkout", "panels": []}', 'b.json': '{' } },
      ],
    },
    [
      '--operator.extra-kind=ScrapeConfig,AlertmanagerConfig',
      '--operator.enforced-namespace-label=namespace',
      '--operator.dashboard-selector=grafana_dashboard',
    ],
  );
  assert.equal(JSON.parse(await until('a page', async () => page)).receiver, 'monitoring/web/r');
  const { result } = (await query(url, '{__name__=~"orders|ALERTS"}')).data;
  assert.deepEqual(new Set(result.map(({ metric }) => metric['namespace'])), new Set(['monitoring']));
  assert.match(await text('/api/v1/cluster'), /ScrapeConfig\/shop\/web is skipped/);
  assert.match(await text('/api/v1/dashboards'), /Checkout.*ConfigMap\/shop\/web\/b\.json/);
  api.emit('scrapeconfigs', 'DELETED', object('monitoring', scrape));
  await until(
    'the job is gone',
    async () => !/scrapeConfig/.test(await text('/api/v1/scrape_pools')) || undefined,
  );
});

test('a PrometheusServiceLevel runs in each namespace, and an invalid one is named', async (t) => {
  const object = (namespace: string, objective: number) => {
    const sli = { raw: { errorRatioQuery: 'max(rate(errors_total[{{.window}}])) or vector(0.05)' } };
    return {
      metadata: { namespace, name: 'slo' },
      spec: { service: 'web', slos: [{ name: 'up', objective, sli, alerting: { name: 'Burn' } }] },
    };
  };
  const { url, text } = await startNode(
    t,
    { prometheusservicelevels: [object('a', 90), object('b', 99), object('c', 0.9)] },
    ['--operator.extra-kind=PrometheusServiceLevel', '--operator.enforced-namespace-label=namespace'],
  );
  const budgets = await until('both budgets', async () => {
    const { result } = (await query(url, 'sort(slo:period_error_budget_remaining:ratio)')).data;
    return result.length === 2
      ? result.map(({ metric, value }) => `${metric['namespace']} ${value[1]}`)
      : undefined;
  });
  assert.deepEqual(budgets, ['b -4', 'a 0.5']);
  const status = await text('/api/v1/cluster');
  assert.match(status, /PrometheusServiceLevel\/c\/slo is skipped.*percentage/);
  assert.doesNotMatch(status, /slo_ambiguous/);
});

test('all monitors and rules of kube-prometheus are accepted, and every rule is healthy', {
  skip: !manifests && "third-party cases: set TORCHRING_KUBE_PROMETHEUS_DIR to kube-prometheus' manifests",
}, async (t) => {
  const all: { kind: string; spec: { groups?: object[] } }[] = readdirSync(manifests ?? '')
    .filter((name) => /-(serviceMonitor|prometheusRule)\w*\.yaml$/.test(name))
    .map((name) => parse(readFileSync(join(manifests ?? '', name), 'utf8')));
  const given = all.flatMap(({ spec }) => spec.groups ?? []);
  for (const group of given) Object.assign(group, { interval: '10s' });
  const groupCount = given.length;
  assert.ok(groupCount > 0);
  const { text } = await startNode(
    t,
    Object.groupBy(all, ({ kind }) => `${kind.toLowerCase()}s`) as Record<string, object[]>,
    [],
  );
  assert.doesNotMatch(await text('/api/v1/cluster'), /operator_object_invalid/);
  await until(
    'every rule is healthy',
    async () => {
      const groups: { rules: { name: string; health: string }[] }[] = JSON.parse(await text('/api/v1/rules'))
        .data.groups;
      const unhealthy = groups.flatMap(({ rules }) => rules).filter(({ health }) => health !== 'ok');
      if (groups.length === groupCount && unhealthy.length === 0) return true;
      await new Promise((resolve) => setTimeout(resolve, 1_000));
      throw new Error(`${groups.length} groups; ${JSON.stringify(unhealthy[0])}`);
    },
    { withinMs: 3 * waitMs },
  );
});
