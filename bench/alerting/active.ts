/**
 * 10,000 active alerts in 500 groups, on one node and on Alertmanager side by side. Each gets the same requests: 64 alerts
 * at a time, as Prometheus sends them. Time runs at twelve times the default pace: a renewal every 5 s, a flush every 25 s.
 */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../../src/lib/base/testing/ports.ts';
import { until } from '../../src/lib/base/testing/until.ts';
import { skipWithoutPeers } from '../../test/compatibility/peers/programs.ts';
import { postJson, startWebhook } from '../../test/e2e/alerting/webhook.ts';
import { nodeWords } from '../../test/harness/node.ts';
import type { Figure } from '../figure.ts';
import { type PeerProcess, startProcess, type Usage } from '../peers/process.ts';

const [alerts, groups, alertsPerPost, renewals, renewalMs] = [10_000, 500, 64, 15, 5_000];
const settleMs = 20_000;

async function postAll(url: string, startsAt: string): Promise<void> {
  const endsAt = new Date(Date.now() + 240_000).toISOString();
  const all = Array.from({ length: alerts }, (_, i) => ({
    labels: {
      alertname: 'HighLatency',
      service: `service-${i % groups}`,
      instance: `host-${i}:9100`,
      job: 'api',
      severity: 'page',
    },
    annotations: { summary: `Latency on host-${i} is above its objective` },
    generatorURL: 'http://prometheus:9090/graph?g0.expr=latency_seconds+%3E+1&g0.tab=1',
    startsAt,
    endsAt,
  }));
  for (let at = 0; at < alerts; at += alertsPerPost)
    await until(
      'alerts are accepted',
      () =>
        postJson(`${url}/api/v2/alerts`, all.slice(at, at + alertsPerPost)).catch(
          (error: unknown) => void process.stderr.write(`Retrying: ${error}\n`),
        ),
      { intervalMs: 100 },
    );
}

async function start(
  name: 'torchring' | 'alertmanager',
  root: string,
  webhookUrl: string,
): Promise<PeerProcess> {
  const [port = 0, web = 0, peers = 0] = await freePorts(3);
  const [config, empty, data] = [join(root, `${name}.yml`), join(root, 'prometheus.yml'), join(root, name)];
  const route = { receiver: 'hook', group_by: ['service'], group_wait: '25s', group_interval: '25s' };
  writeFileSync(
    config,
    JSON.stringify({ route, receivers: [{ name: 'hook', webhook_configs: [{ url: webhookUrl }] }] }),
  );
  writeFileSync(empty, '{}');
  const common = { port, readyPath: '/api/v2/alerts', logFile: `${data}.log` };
  if (name === 'alertmanager') {
    const flags = [
      `--config.file=${config}`,
      `--storage.path=${data}`,
      `--web.listen-address=127.0.0.1:${port}`,
      '--cluster.listen-address=',
    ];
    return startProcess({ ...common, program: 'prometheus-alertmanager', flags });
  }
  const spec = {
    name,
    flags: [`--alertmanager.config.file=${config}`],
    omit: ['node.id', 'workers'],
  } as const;
  const flags = nodeWords(spec, root, [web, port, peers]);
  return startProcess({ ...common, program: process.execPath, flags });
}

async function measure(
  name: 'torchring' | 'alertmanager',
  root: string,
): Promise<Record<'idle' | 'notified' | 'end', Usage>> {
  const paged = new Set<string | undefined>();
  const webhook = await startWebhook('127.0.0.1', (payload) => {
    for (const { labels } of payload.alerts) paged.add(labels['instance']);
  });
  let program: PeerProcess | undefined;
  try {
    program = await start(name, root, webhook.url);
    await sleep(settleMs);
    const [idle, startsAt] = [program.usage(), new Date().toISOString()];
    await postAll(program.url, startsAt);
    await until(`${name} notifies every alert`, async () => paged.size === alerts || undefined, {
      withinMs: 180_000,
      intervalMs: 100,
    });
    const notified = program.usage();
    for (let i = 0; i < renewals; i++) await Promise.all([postAll(program.url, startsAt), sleep(renewalMs)]);
    return { idle, notified, end: program.usage() };
  } finally {
    await program?.stop();
    webhook.close();
  }
}

export default async function* active(): AsyncGenerator<Figure> {
  const root = mkdtempSync(join(tmpdir(), 'torchring-alerts-'));
  try {
    const runs = [
      measure('torchring', root),
      skipWithoutPeers ? undefined : measure('alertmanager', root),
    ] as const;
    // Both programs are stopped before a failure of either is thrown.
    await Promise.allSettled(runs);
    const [own, peer] = await Promise.all(runs);
    const figure = (name: string, unit: string, of: (usage: typeof own) => number): Figure => ({
      figure: name,
      unit,
      value: of(own),
      ...(peer === undefined ? {} : { peer: 'Alertmanager', peerValue: of(peer) }),
    });
    yield figure(
      'CPU to receive and notify',
      's',
      ({ idle, notified }) => notified.cpuSeconds - idle.cpuSeconds,
    );
    yield figure(
      'CPU per renewal of all alerts',
      's',
      ({ notified, end }) => (end.cpuSeconds - notified.cpuSeconds) / renewals,
    );
    yield figure(
      'added resident memory',
      'MB',
      ({ idle, end }) => (end.residentBytes - idle.residentBytes) / 1e6,
    );
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}
