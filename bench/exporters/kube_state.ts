/** The kube-state exporter with 10,000 running pods of two containers, scraped ten times with gzip. */
import { join } from 'node:path';
import { freePorts } from '../../src/lib/base/testing/ports.ts';
import { serveFakeApi } from '../../test/e2e/kubernetes/fake_api.ts';
import { type Cleanup, testDirectory } from '../../test/harness/nodes.ts';
import type { Figure } from '../figure.ts';
import { startProcess } from '../peers/process.ts';

const podCount = Number(process.env['TORCHRING_BENCH_PODS'] ?? 10_000);
const scrapes = 10;

function pod(index: number): object {
  const time = '2026-01-01T00:00:00Z';
  const owner = `application-${index % 500}-7d9f8b6c5d`;
  const image = `registry.example.com/team/application-${index % 500}:1.2.3`;
  const amounts = { cpu: '250m', memory: '512Mi' };
  const env = Array.from({ length: 40 }, (_, i) => ({ name: `SETTING_${i}`, value: `value-${i}-${index}` }));
  const names = ['application', 'proxy'];
  return {
    metadata: {
      name: `${owner}-${index}`,
      namespace: `team-${index % 50}`,
      uid: crypto.randomUUID(),
      creationTimestamp: time,
      ownerReferences: [{ kind: 'ReplicaSet', name: owner, controller: true }],
    },
    spec: {
      nodeName: `worker-${index % 200}.example.internal`,
      containers: names.map((name) => ({
        name,
        image,
        env,
        resources: { requests: amounts, limits: amounts },
      })),
    },
    status: {
      phase: 'Running',
      qosClass: 'Guaranteed',
      startTime: time,
      hostIP: `10.0.0.${index % 200}`,
      podIP: `10.1.${index >> 8}.${index & 255}`,
      conditions: ['Ready', 'PodScheduled'].map((type) => ({ type, status: 'True' })),
      containerStatuses: names.map((name) => ({
        name,
        image,
        imageID: `${image}@sha256:${crypto.randomUUID().repeat(2)}`,
        containerID: `containerd://${crypto.randomUUID().repeat(2)}`,
        ready: true,
        state: { running: { startedAt: time } },
      })),
    },
  };
}

async function measure(context: Cleanup): Promise<Figure[]> {
  const api = await serveFakeApi(context, { pods: Array.from({ length: podCount }, (_, i) => pod(i)) });
  const [port = 0] = await freePorts(1);
  const command = [join(import.meta.dirname, '../../bin/torchring'), 'exporter', 'kube-state'];
  const exporter = await startProcess({
    program: process.execPath,
    flags: [...command, `--kubeconfig=${api.kubeconfig}`, `--web.listen-address=127.0.0.1:${port}`],
    port,
    readyPath: '/metrics',
    logFile: join(testDirectory(context), 'log'),
  });
  context.after(() => exporter.kill());
  const before = exporter.usage().cpuSeconds;
  let text = '';
  for (let i = 0; i < scrapes; i++) text = await (await fetch(`${exporter.url}/metrics`)).text();
  const { cpuSeconds, peakBytes } = exporter.usage();
  return [
    { figure: 'series', value: text.match(/^kube_/gm)?.length ?? 0, unit: 'series' },
    { figure: 'CPU per scrape', value: (cpuSeconds - before) / scrapes, unit: 's', max: 0.5 },
    { figure: 'peak resident memory', value: peakBytes / 1e6, unit: 'MB', max: 200 },
  ];
}

export default async function* kubeState(): AsyncGenerator<Figure> {
  const cleanups: (() => unknown)[] = [];
  try {
    yield* await measure({ after: (cleanup) => void cleanups.unshift(cleanup as () => unknown) });
  } finally {
    for (const cleanup of cleanups) await cleanup();
  }
}
