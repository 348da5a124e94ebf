/** Follows docs/switch/kube-prometheus-stack.md against the real operator; run.ts runs this on the Kubernetes node. */
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { until } from '../../../../src/lib/base/testing/until.ts';
import type { ClusterOverview } from '../../../../src/server/api/index.ts';
import { Clients } from './clients.ts';
import { createTrial, runTorchring } from './guide.ts';
import {
  alertmanagerUrl,
  api,
  expectEqual,
  field,
  helm,
  kubectl,
  kubectlWith,
  options,
  podUrl,
  request,
  samplesOf,
  served,
  statefulSet,
  untilRolledOut,
  upgrade,
} from './stack.ts';
import { intervalSeconds, type Setup, Team } from './team.ts';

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

const expectCleanStatus = (nodes: number, base?: string) =>
  expectEqual(`${nodes} members and no problem`, async () => {
    const { members, verdict } = await api<ClusterOverview>('cluster', base);
    return [members.filter(({ status }) => status !== 'forgotten').length, verdict.problems];
  }, [nodes, []]);

const statefulSetsOf = ({ setup }: Team): string[] =>
  Array.from({ length: setup.shards }, (_, shard) =>
    shard === 0 ? statefulSet : `${statefulSet}-shard-${shard}`,
  );

async function shardOfApplication(team: Team): Promise<string> {
  for (const name of statefulSetsOf(team))
    if ((await samplesOf('shop_errors', Date.now(), await podUrl(`${name}-0`))).length > 0) return name;
  return assert.fail('no shard scrapes the application');
}

/** Two of the firing alerts, and one that does not fire, depend on what happened before the switch. */
async function install({ team, replicas }: Scene): Promise<void> {
  await upgrade(team.values());
  await kubectlWith(team.scrapeConfig(), 'apply');
  await untilRolledOut(replicas * team.setup.shards, 'prometheus');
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
  const home = await shardOfApplication(team);
  for (let ordinal = 0; ordinal < replicas; ordinal++) {
    const url = await podUrl(`${home}-${ordinal}`);
    await expectEqual('the alerts', async () => describe(await alertsAt(url)), activeAlerts);
  }
  const expected = ['ShopErrors', 'ShopFlapped', 'ShopRestarted'].map(
    (name) => `pager firing ${name} critical`,
  );
  await expectEqual('the pages', () => team.pages.toSorted(), expected);
  team.pages.length = 0;
}

/** The trial stays until the real cluster has formed beside it. The stack would alert about a pod that is not ready. */
async function startTrial({ replicas }: Scene): Promise<void> {
  await createTrial();
  const alerts = async () => describe(await alertsAt(await podUrl('torchring-trial-0')));
  await expectEqual("the trial's alerts", alerts, activeAlerts);
  await expectEqual(
    'a ready trial',
    () => field('statefulset/torchring-trial', '.status.readyReplicas'),
    '1',
  );
  const endpoints = await field('endpointslices', '.items[*].endpoints[*].targetRef.name');
  assert.match(endpoints, new RegExp(`${statefulSet}-${replicas - 1}`));
  assert.doesNotMatch(endpoints, /trial/);
}

async function endTrial(): Promise<void> {
  const status = await kubectl('exec', 'torchring-trial-0', '--', 'torchring', 'cluster', 'status', '--json');
  assert.equal((JSON.parse(status) as ClusterOverview).members.length, 1);
  await kubectl('delete', 'statefulset/torchring-trial');
  await expectEqual('no volume', async () => /trial/.test(await kubectl('get', 'pvc')), false);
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

async function expectSeamless(selector: string, base?: string, sinceMs = 0): Promise<void> {
  const series = await samplesOf(selector, Date.now(), base);
  assert.equal(series.length, 1, selector);
  const times = series[0]?.values.map(([time]) => time).filter((time) => time * 1000 >= sinceMs) ?? [];
  assert.ok(times.length > 3, selector);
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

  await runTorchring(team.values());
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

/** Each shard becomes a cluster with the history and the alerts of its own pod 0. */
async function takeOverShards({ team, replicas }: Scene): Promise<void> {
  const historyEndMs = Date.now() - 2 * intervalSeconds * 1000;
  const stateOf = async (name: string) => {
    const url = await podUrl(`${name}-0`);
    const history = await samplesOf('{__name__=~"shop.*|up|ALERTS"}', historyEndMs, url);
    return { history, alerts: describe(await alertsAt(url)) };
  };
  const home = await shardOfApplication(team);
  const before = new Map<string, unknown>();
  for (const name of statefulSetsOf(team)) before.set(name, await stateOf(name));

  await runTorchring(team.values());
  await untilRolledOut((replicas + 2) * team.setup.shards, 'torchring');
  await intervals(3);
  for (const [name, state] of before) {
    await expectCleanStatus(replicas + 2, await podUrl(`${name}-0`));
    await expectEqual(`the history and the alerts of ${name}`, () => stateOf(name), state);
  }
  for (const selector of ['shop_orders_total', 'shop:orders:rate1m', 'ALERTS{alertname="ShopFlapped"}'])
    await expectSeamless(selector, await podUrl(`${home}-0`));
  assert.deepEqual(team.pages, []);
}

/** The reloader must succeed too, or the stack alerts about it. */
async function addJob({ team }: Scene): Promise<void> {
  await kubectlWith(team.scrapeConfig('second'), 'apply');
  const jobs = async () => (await samplesOf('up{job=~".*/second"}')).length;
  await expectEqual('the new job', jobs, 1);
  await kubectl('delete', 'scrapeconfig/second');
  const succeeded = async () =>
    (await samplesOf('reloader_last_reload_successful')).every(({ values }) => values.at(-1)?.[1] === '1');
  await intervals(2);
  await expectEqual('successful reloads', succeeded, true);
}

/** A second run of the command replaces the nodes one at a time, here with the configuration for another version. */
async function upgradeNodes({ team, replicas }: Scene): Promise<void> {
  const revision = () => field(`statefulset/${statefulSet}`, '.status.currentRevision');
  const before = await revision();
  // Nothing was scraped while the team went back.
  const sinceMs = Date.now() - 2 * intervalSeconds * 1000;
  const containers = [{ name: 'prometheus', env: [{ name: 'TORCHRING_LOG_LEVEL', value: 'info' }] }];
  await runTorchring(team.values({ version: 'v3.17.0', containers }));
  await expectEqual('the rollout', async () => (await revision()) !== before, true);
  await untilRolledOut(replicas + 2, 'torchring');
  await expectCleanStatus(replicas + 2);
  await expectSeamless('shop_orders_total', undefined, sinceMs);
  assert.deepEqual(team.pages, []);
}

async function expectOwnMonitoring({ replicas }: Scene): Promise<void> {
  const allowed = () => field('poddisruptionbudget', '.items[*].status.disruptionsAllowed');
  await expectEqual('one budget that allows one eviction', allowed, '1');
  const dashboard = await field('configmap/kps-kube-prometheus-stack-torchring', '.data.torchring\\.json');
  assert.match(JSON.parse(dashboard).title, /Torchring/);
  const status = await kubectl('exec', `${statefulSet}-0`, '--', 'torchring', 'cluster', 'status');
  assert.equal(/Prometheus' files are kept.*/.exec(status)?.[0].match(/B on /g)?.length, replicas, status);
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
  await runTorchring(scene.team.values(), '--replicas=3');
  await untilRolledOut(3, 'torchring');
  await expectCleanStatus(3);
  assert.deepEqual(await samplesOf('up', timeMs), before);
  assert.deepEqual(scene.team.pages, []);
}

/** Prometheus finds its own history again. The second takeover keeps what only Torchring had, and adds the time between. */
async function goBackAndForward(scene: Scene): Promise<void> {
  const { team, replicas } = scene;
  const since = await slowBurnSince();
  await upgrade(team.values());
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

  await runTorchring(team.values());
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
  // Only the operator removes its finalizer, and Helm may delete the operator first.
  await kubectl('delete', 'prometheus,alertmanager', '--all');
  await helm('uninstall', 'kps');
  await kubectl('delete', 'secret/torchring-cluster', 'scrapeconfig/shop');
  await kubectl('delete', 'pvc', '--all');
}

const plans: { setup: Setup; steps: ((scene: Scene) => Promise<void>)[] }[] = [
  {
    setup: { replicas: 1, shards: 1 },
    steps: [takeOver, expectOwnMonitoring, pageForIncident, goBackAndForward, upgradeNodes],
  },
  {
    setup: { replicas: 2, shards: 1, routePrefix: '/prom', portName: 'web', reloadStrategy: 'ProcessSignal' },
    steps: [startTrial, takeOver, endTrial, expectOwnMonitoring, addJob, lowerReplicas, pageForIncident],
  },
  { setup: { replicas: 2, shards: 2 }, steps: [takeOverShards, pageForIncident] },
];

const chosen = plans.filter(
  ({ setup }) =>
    `${setup.shards}` === options.shards && `${setup.replicas}` === (options.replicas ?? `${setup.replicas}`),
);
assert.notEqual(chosen.length, 0, 'Pass --replicas=1, --replicas=2 or --shards=2');
await kubectlWith({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'monitoring' } }, 'apply');
for (const { setup, steps } of chosen) {
  const team = new Team(setup);
  served.prefix = setup.routePrefix ?? '';
  await team.listen(await field('nodes', '.items[0].status.addresses[0].address'));
  for (const step of [install, ...steps, uninstall]) {
    await step({ team, replicas: setup.replicas }).catch(async (error: unknown) => {
      process.stderr.write(`${await kubectl('get', 'pods')}Pages: ${team.pages.join(', ')}\n`);
      process.stderr.write(
        await kubectl('logs', '-l=app.kubernetes.io/name=prometheus', '--prefix', '--tail=30').catch(String),
      );
      throw error;
    });
    const seconds = Math.round(process.uptime());
    process.stderr.write(
      `From ${setup.shards} x ${setup.replicas}: ${step.name} passed after ${seconds} s\n`,
    );
  }
}
