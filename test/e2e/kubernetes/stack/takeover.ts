/** Follows docs/switch/kube-prometheus-stack.md against the real operator; run.ts runs this on the Kubernetes node. */
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { until } from '../../../../src/lib/base/testing/until.ts';
import type { ClusterOverview } from '../../../../src/server/api/index.ts';
import { Clients } from './clients.ts';
import {
  alertmanagerUrl,
  api,
  expectEqual,
  field,
  helm,
  kubectl,
  kubectlWith,
  podUrl,
  prometheusName,
  request,
  samplesOf,
  statefulSet,
  untilRolledOut,
  upgrade,
} from './stack.ts';
import { intervalSeconds, Team } from './team.ts';

const { values: options, positionals } = parseArgs({
  options: { replicas: { type: 'string' } },
  allowPositionals: true,
});
const [image = ''] = positionals;
const intervals = (count: number) => setTimeout(count * intervalSeconds * 1000);

interface Scene {
  readonly team: Team;
  /** The number of Prometheus replicas. */
  readonly replicas: number;
}

interface Alert {
  readonly labels: Readonly<Record<string, string>>;
  readonly state: string;
  readonly activeAt: string;
}

const alertsAt = async (base?: string): Promise<Alert[]> =>
  (await api<{ alerts: Alert[] }>('alerts', base)).alerts;
const describe = (alerts: Alert[]): string[] =>
  alerts.map(({ labels, state }) => `${labels['alertname']} ${labels['severity']} ${state}`).sort();
const activeAlerts = [
  'InfoInhibitor none firing',
  'QuietInfo info firing',
  'ShopErrors critical firing',
  'ShopErrors warning firing',
  'ShopFlapped critical firing',
  'ShopKnownIssue critical firing',
  'ShopRestarted critical firing',
  'ShopSlowBurn critical pending',
  'Watchdog none firing',
];
const slowBurnSince = async (base?: string): Promise<number> =>
  Date.parse(
    (await alertsAt(base)).find(({ labels }) => labels['alertname'] === 'ShopSlowBurn')?.activeAt ?? '',
  );

async function silence(alertname: string, seconds: number): Promise<void> {
  const body = JSON.stringify({
    matchers: [{ name: 'alertname', value: alertname, isRegex: true }],
    startsAt: new Date(),
    endsAt: new Date(Date.now() + seconds * 1000),
    createdBy: 'test',
    comment: 'test',
  });
  const init = { method: 'POST', headers: { 'content-type': 'application/json' }, body };
  await expectEqual(
    'the silence',
    async () => (await request(`${alertmanagerUrl}/api/v2/silences`, init)).status,
    200,
  );
}

const runTorchring = ({ team, replicas }: Scene, nodes: number) =>
  upgrade(
    team.values(replicas),
    '--values=deploy/kube-prometheus-stack/values.yaml',
    `--set=prometheus.prometheusSpec.replicas=${nodes}`,
    `--set=prometheus.prometheusSpec.containers[0].image=${image}`,
  );

const expectCleanStatus = (nodes: number) =>
  expectEqual(`${nodes} members and no problem`, async () => {
    const { members, verdict } = await api<ClusterOverview>('cluster');
    return [members.filter(({ status }) => status !== 'forgotten').length, verdict.problems];
  }, [nodes, []]);

/** Two of the firing alerts, and one that does not fire, depend on what happened before the switch. */
async function install({ team, replicas }: Scene): Promise<void> {
  await upgrade(team.values(replicas));
  await kubectlWith(team.scrapeConfig(), 'apply');
  await untilRolledOut(replicas, 'prometheus');
  await silence('ShopKnownIssue', 7200);
  for (const [name, value] of Object.entries({
    shop_errors: 1,
    shop_flapping: 1,
    shop_batch: 1,
    shop_restarts_total: 0,
  }))
    team.metrics.set(name, value);
  await expectEqual('the first page', () => team.pages.includes('pager firing ShopFlapped critical'), true);
  await intervals(2);
  team.metrics.set('shop_flapping', 0).set('shop_restarts_total', 1).delete('shop_batch');
  for (let ordinal = 0; ordinal < replicas; ordinal++) {
    const url = await podUrl(`${statefulSet}-${ordinal}`);
    await expectEqual('the alerts', async () => describe(await alertsAt(url)), activeAlerts);
  }
  const expected = ['ShopErrors', 'ShopFlapped', 'ShopRestarted'].map(
    (name) => `pager firing ${name} critical`,
  );
  await expectEqual('the pages', () => team.pages.toSorted(), expected);
  team.pages.length = 0;
  await kubectl('create', 'secret', 'generic', 'torchring-cluster', '--from-literal=secret=made-up');
}

/** The trial stays until the real cluster has formed beside it. */
async function startTrial(): Promise<void> {
  const account = `--serviceaccount=monitoring:${prometheusName}`;
  await kubectl('create', 'role', 'trial', '--verb=list,watch', '--resource=statefulsets,pods');
  await kubectl('create', 'rolebinding', 'trial', '--role=trial', account);
  const patch = [
    '--local',
    '--type=merge',
    '--patch-file=deploy/kube-prometheus-stack/trial.yaml',
    '-o=yaml',
  ];
  const trial = await kubectlWith(
    await kubectl('get', 'prometheus', prometheusName, '-o=yaml'),
    'patch',
    ...patch,
  );
  await kubectlWith(trial.replace(/image: torchring:.*/, `image: ${image}`), 'create');
  const alerts = async () => describe(await alertsAt(await podUrl('prometheus-trial-0')));
  await expectEqual("the trial's alerts", alerts, activeAlerts);
  assert.equal((await request(`${await podUrl('prometheus-trial-0')}/-/in-sync`)).status, 503);
}

async function endTrial(): Promise<void> {
  const { members } = await api<ClusterOverview>('cluster', await podUrl('prometheus-trial-0'));
  assert.deepEqual(
    members.map(({ id }) => id),
    ['prometheus-trial-0'],
  );
  await kubectl('delete', 'prometheus/trial', 'role/trial', 'rolebinding/trial');
}

/** Kills a new node as soon as it has joined, which is before the cluster has taken over. */
async function killNewNode(pod: string): Promise<void> {
  await expectEqual(
    'the node is up',
    async () => (await request(`${await podUrl(pod)}/-/ready`)).status,
    200,
  );
  await kubectl('delete', 'pod', pod, '--force', '--grace-period=0');
}

async function expectSeamless(selector: string): Promise<void> {
  const series = await samplesOf(selector);
  assert.equal(series.length, 1, selector);
  const times = series[0]?.values.map(([time]) => time) ?? [];
  const steps = times.slice(1).map((time, index) => time - (times[index] ?? 0));
  assert.ok(Math.max(...steps) <= 2 * intervalSeconds + 1, `${selector} has a gap: ${steps}`);
  // Each change of the server moves the scrapes within their interval, which may shorten one step.
  assert.ok(
    steps.filter((step) => step < 0.9 * intervalSeconds).length <= 2,
    `${selector} has doubled samples: ${steps}`,
  );
}

async function takeOver(scene: Scene): Promise<void> {
  const { team, replicas } = scene;
  const source = await podUrl(`${statefulSet}-0`);
  const configuration = () => field(`secret/${statefulSet}`, '.data');
  const historyEndMs = Date.now() - 2 * intervalSeconds * 1000;
  const history = (base?: string) => samplesOf('{__name__=~"shop.*|up|ALERTS"}', historyEndMs, base);
  const before = {
    configuration: await configuration(),
    history: await history(source),
    since: await slowBurnSince(source),
  };
  const [orders] = await samplesOf('shop_orders_total', historyEndMs, source);
  // The replicas of a pair started a little apart.
  const clients = new Clients(historyEndMs, (orders?.values.length ?? 0) - 2 * (replicas - 1));

  await runTorchring(scene, replicas + 2);
  if (replicas === 2) await killNewNode(`${statefulSet}-3`);
  await untilRolledOut(replicas + 2, 'torchring');
  await expectCleanStatus(replicas + 2);
  await intervals(3);
  await clients.stopAndCheck(replicas);

  assert.equal(await configuration(), before.configuration);
  await expectEqual('the pushed samples', () => clients.missingPushes(), []);
  assert.deepEqual(await history(), before.history);
  assert.equal(await slowBurnSince(), before.since);
  for (const selector of ['shop_orders_total', 'shop:orders:rate1m', 'ALERTS{alertname="ShopFlapped"}'])
    await expectSeamless(selector);
  // The stack's own alerts have a long `for`, so none may even be pending.
  await expectEqual('the alerts', async () => describe(await alertsAt()), activeAlerts);
  assert.deepEqual(team.pages, []);
  assert.match(team.lastWrite, /cluster..prod.*prometheus..monitoring\//s);
  assert.doesNotMatch(team.lastWrite, /prometheus_replica/);
}

async function expectOwnMonitoring({ replicas }: Scene): Promise<void> {
  const dashboard = await field('configmap/kps-kube-prometheus-stack-torchring', '.data.torchring\\.json');
  assert.match(JSON.parse(dashboard).title, /Torchring/);
  const status = await kubectl('exec', `${statefulSet}-0`, '--', 'torchring', 'cluster', 'status');
  assert.equal(/Prometheus' files.*/.exec(status)?.[0].match(/B on /g)?.length, replicas, status);
}

async function pageForIncident({ team }: Scene): Promise<void> {
  team.metrics.set('shop_incident', 1);
  await until('the page', () => team.pages.length > 0);
  team.metrics.set('shop_incident', 0);
  await until('the resolution', () => team.pages.length > 1);
  assert.deepEqual(team.pages.splice(0), [
    'pager firing ShopIncident critical',
    'pager resolved ShopIncident critical',
  ]);
}

async function lowerReplicas(scene: Scene): Promise<void> {
  const timeMs = Date.now() - 2 * intervalSeconds * 1000;
  const before = await samplesOf('up', timeMs);
  await runTorchring(scene, 3);
  await untilRolledOut(3, 'torchring');
  await expectCleanStatus(3);
  assert.deepEqual(await samplesOf('up', timeMs), before);
  assert.deepEqual(scene.team.pages, []);
}

/** Prometheus finds its own history again. The second takeover keeps what only Torchring had, and adds the time between. */
async function goBackAndForward(scene: Scene): Promise<void> {
  const { team, replicas } = scene;
  const since = await slowBurnSince();
  await upgrade(team.values(replicas));
  await untilRolledOut(replicas, 'prometheus');
  // The Service has had no endpoint, and refuses connections until kube-proxy has seen that the pod is ready.
  const source = await podUrl(`${statefulSet}-0`);
  assert.equal((await samplesOf('shop_batch', Date.now(), source)).length, 1);
  const incident = await samplesOf('shop_incident', Date.now(), source);
  assert.equal(
    incident.flatMap(({ values }) => values).some(([, value]) => value === '1'),
    false,
  );
  // Prometheus cannot restore `keep_firing_for`.
  team.metrics.set('shop_flapping', 1);
  const known = async () => describe(await alertsAt()).filter((alert) => activeAlerts.includes(alert));
  await expectEqual('the alerts', known, activeAlerts);
  const betweenMs = Date.now();

  await runTorchring(scene, replicas + 2);
  await untilRolledOut(replicas + 2, 'torchring');
  await expectCleanStatus(replicas + 2);
  await intervals(3);
  assert.ok((await samplesOf('shop_incident'))[0]?.values.some(([, value]) => value === '1'));
  const [lastBetween = 0] = (await samplesOf('shop_orders_total', betweenMs))[0]?.values.at(-1) ?? [];
  assert.ok(betweenMs / 1000 - lastBetween <= intervalSeconds + 1);
  // An alert that was active before and after a start of Prometheus has lasted through it.
  assert.equal(await slowBurnSince(), since);
  assert.deepEqual(team.pages, []);
}

async function uninstall(): Promise<void> {
  await helm('uninstall', 'kps');
  await kubectl('delete', 'secret/torchring-cluster', 'scrapeconfig/shop');
  await kubectl('delete', 'pvc', '--all');
}

const stepsFrom: Record<string, ((scene: Scene) => Promise<void>)[]> = {
  1: [install, takeOver, expectOwnMonitoring, pageForIncident, goBackAndForward, uninstall],
  2: [
    install,
    startTrial,
    takeOver,
    endTrial,
    expectOwnMonitoring,
    lowerReplicas,
    pageForIncident,
    uninstall,
  ],
};

await kubectlWith({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'monitoring' } }, 'apply');
for (const replicas of options.replicas ?? Object.keys(stepsFrom)) {
  const team = new Team();
  await team.listen(await field('nodes', '.items[0].status.addresses[0].address'));
  for (const step of stepsFrom[replicas] ?? assert.fail('--replicas must be 1 or 2')) {
    await step({ team, replicas: Number(replicas) }).catch(async (error: unknown) => {
      process.stderr.write(`${await kubectl('get', 'pods')}Pages: ${team.pages.join(', ')}\n`);
      process.stderr.write(
        await kubectl('logs', '-l=app.kubernetes.io/name=prometheus', '--prefix', '--tail=30').catch(String),
      );
      throw error;
    });
    process.stderr.write(`From ${replicas}: ${step.name} passed after ${Math.round(process.uptime())} s\n`);
  }
}
