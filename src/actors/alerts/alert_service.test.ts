import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import test, { type TestContext } from 'node:test';
import { Registry } from '@prometheus-io/client';
import { createAlertmanagerMetrics, parseMatcher } from '../../alerts/alertmanager/index.ts';
import {
  alertmanagerConfig,
  receiverConfig,
  routeConfig,
  webhookConfig,
} from '../../alerts/alertmanager/testing/config.ts';
import { type ClusterHooks, emptyTable } from '../../cluster/index.ts';
import { fakeCluster } from '../../cluster/testing/fake_cluster.ts';
import { silentLogger } from '../../lib/base/index.ts';
import { until } from '../../lib/base/testing/until.ts';
import { NodeLink } from '../../lib/runtime/index.ts';
import { DeterministicScheduler, MemoryNetwork, testWorld } from '../../lib/runtime/testing/index.ts';
import { AlertService } from './alert_service.ts';

const config = alertmanagerConfig({
  route: routeConfig({ receiver: 'r' }),
  receivers: [receiverConfig('r')],
});

class World {
  readonly scheduler = new DeterministicScheduler(5);
  readonly network = new MemoryNetwork(this.scheduler);
  leader: string | undefined;
  standIn: string | undefined;
  readonly hooks = new Map<string, ClusterHooks>();
  resends = 0;
  alertBytesMax: number | undefined;
  readonly refused: string[] = [];
  /** The registry of the node that was created last. */
  registry = new Registry();
  readonly transfers: string[] = [];
  /** How far the services' monotonic clocks have jumped, as after a pause. */
  pausedMs = 0;
  /** One function for each envelope that was held back for containing `delayed`. Calling it delivers the envelope. */
  readonly delayed: (() => Promise<unknown>)[] = [];

  node(id: string, isConfigured = true, onQuorumLoss: 'notify' | 'hold' = 'notify'): AlertService {
    const { scheduler } = this;
    const { system } = testWorld({ scheduler, name: id });
    this.registry = new Registry();
    const transport = this.network.transport(id);
    const request: typeof transport.request = async (to, sent) => {
      if (!Buffer.from(sent.payload).includes('delayed')) return transport.request(to, sent);
      this.delayed.push(() => transport.request(to, sent).catch(() => undefined));
      await new Promise<void>((resolve) => scheduler.clock.after(sent.deadlineMs, resolve));
      throw new Error('no response');
    };
    const { clock } = scheduler;
    const service = new AlertService({
      system,
      link: new NodeLink(system, { ...transport, request }, id),
      cluster: fakeCluster({
        nodeId: id,
        members: { hasVersion: () => true },
        shards: { table: () => undefined, standIn: () => this.standIn },
        raft: {
          lacksQuorum: false,
          proposer: { proposeAsLeader: async () => undefined },
          leader: () => this.leader,
          keyed: () => ({ get: () => undefined, entries: () => [] }),
          propose: async () => undefined,
          catchUp: async () => true,
        },
        admin: {
          stepDown: async () => undefined,
          transferLeadership: async (to) => void this.transfers.push(to),
        },
        events: {
          subscribe: (hooks) => {
            this.hooks.set(id, hooks);
            return () => undefined;
          },
        },
      }),
      quorum: { mayActAlone: true, onChange: () => undefined },
      onQuorumLoss,
      alertBytesMax: this.alertBytesMax,
      onRefusal: (_, consumer) => this.refused.push(consumer),
      silences: { all: () => [], expiredEntries: () => [] },
      clock: {
        nowMs: () => clock.nowMs(),
        monotonicMs: () => clock.monotonicMs() + this.pausedMs,
        after: (ms, run) => clock.after(ms, run),
      },
      random: scheduler.random,
      log: silentLogger,
      metrics: createAlertmanagerMetrics(this.registry),
      externalUrl: 'http://n',
      resendAlerts: () => {
        this.resends++;
      },
    });
    service.configure(isConfigured ? config : undefined);
    return service;
  }

  /** The quorum is lost, and this node stands in for the leader. */
  split(standIn: string): void {
    this.leader = undefined;
    this.standIn = standIn;
    for (const hooks of this.hooks.values()) {
      hooks.onLeader?.(undefined);
      hooks.onLeading?.(false);
      hooks.onTable?.(emptyTable(1));
    }
  }

  /** Follows the real cluster's order: all nodes learn the new leader, then the leader is told to start. */
  elect(id: string): void {
    this.leader = id;
    this.standIn = undefined;
    for (const [node, hooks] of this.hooks) {
      hooks.onLeader?.(id);
      hooks.onLeading?.(node === id);
    }
  }

  /** How many alerts the leader shows. */
  async shown(service: AlertService): Promise<number> {
    const states = { active: true, silenced: true, inhibited: true, muted: true, unprocessed: true };
    const query = { ...states, filter: [], receiver: '' };
    return ((await this.scheduler.runUntilSettled(service.view('alerts', query))) as unknown[]).length;
  }

  post(service: AlertService): Promise<unknown> {
    return this.scheduler.runUntilSettled(service.post([{ labels: { alertname: 'a' } }]));
  }
}

test('alerts reach the leader from every node', async () => {
  const world = new World();
  const services = ['a', 'b'].map((id) => world.node(id));
  world.elect('a');
  for (const service of services) await world.post(service);
  for (const service of services) assert.equal(await world.shown(service), 1);
});

for (const [title, isFiring, electsAgain] of [
  ['a delayed resolution does not end the next incident', true, false],
  ['a delayed renewal does not revive a resolved alert', false, false],
  ['a renewal that was delayed past a change of the leader is ignored', false, true],
] as const) {
  test(title, async () => {
    const world = new World();
    const { scheduler } = world;
    const [a, b, c] = [world.node('a'), world.node('b'), world.node('c')];
    const post = (service: AlertService, fires: boolean, note: string): Promise<unknown> => {
      const endsAt = fires ? undefined : new Date(scheduler.clock.nowMs() - 1).toISOString();
      const alerts = [{ labels: { alertname: 'a' }, annotations: { note }, endsAt }];
      return scheduler.runUntilSettled(service.post(alerts));
    };
    world.elect('a');
    await assert.rejects(post(b, !isFiring, 'delayed'));
    await post(c, isFiring, 'newer');
    if (electsAgain) {
      world.elect('c');
      await scheduler.runFor(100);
      world.elect('a');
      await scheduler.runFor(100);
    }
    assert.equal(world.delayed.length, 1);
    for (const deliver of world.delayed) void deliver();
    await scheduler.runFor(100);
    assert.equal(await world.shown(a), Number(isFiring));
  });
}

test('a node that wakes from a pause does not forward alerts whose deadline has passed', async () => {
  const world = new World();
  const [a, b] = [world.node('a'), world.node('b')];
  const posting = b.post([{ labels: { alertname: 'a' } }]);
  await world.scheduler.runFor(100);
  world.pausedMs = 20_000;
  world.elect('a');
  await world.scheduler.runUntilSettled(posting).catch(() => undefined);
  await world.scheduler.runFor(100);
  assert.equal(await world.shown(a), 0);
});

test('a node without alertmanager.yml posts to a leader that has one, and notifies nobody if no node has one', async () => {
  const world = new World();
  const [a, b] = [world.node('a'), world.node('b', false)];
  world.elect('a');
  await world.post(b);
  assert.equal(await world.shown(a), 1);
  world.elect('b');
  await world.post(b);
  const bare = new World();
  const [c, d] = [bare.node('c', false), bare.node('d', false)];
  bare.elect('c');
  await bare.post(c);
  await bare.post(d);
});

test('a node with alertmanager.yml reports a leader without one, and requests the leadership', async () => {
  const world = new World();
  const a = world.node('a');
  world.node('b', false);
  world.elect('b');
  for (let i = 0; i < 2; i++)
    await assert.rejects(world.post(a), {
      code: 'no_leader',
      message: /the leader, b, sends no notifications/,
    });
  assert.deepEqual(world.transfers, ['a']);
  assert.deepEqual(
    a.silentLeader.problems().map(({ code }) => code),
    ['alert_leader_silent'],
  );
  world.elect('a');
  assert.deepEqual(a.silentLeader.problems(), []);
});

test('listing the alerts also reports a leader without alertmanager.yml', async () => {
  const world = new World();
  const a = world.node('a');
  world.node('b', false);
  world.elect('b');
  await assert.rejects(world.shown(a), { message: /the leader, b, sends no notifications/ });
  assert.deepEqual(world.transfers, ['a']);
});

test('alerts that are posted during an election reach the new leader', async () => {
  const world = new World();
  const [a, b] = [world.node('a'), world.node('b')];
  world.leader = 'b';
  const fromA = a.post([{ labels: { alertname: 'a' } }]);
  const fromB = b.post([{ labels: { alertname: 'b' } }]);
  await world.scheduler.runFor(1_500);
  world.elect('b');
  await world.scheduler.runUntilSettled(Promise.all([fromA, fromB]));
});

test('without a quorum, the stand-in takes the alerts of its partition, unless notifications are on hold', async () => {
  const world = new World();
  const [a, b] = [world.node('a'), world.node('b')];
  const holding = world.node('c', true, 'hold');
  world.elect('a');
  world.split('b');
  assert.deepEqual([a.notifier, b.notifier, holding.notifier], ['b', 'b', undefined]);
  await world.post(a);
  assert.equal(await world.shown(b), 1);
  await assert.rejects(world.post(holding), { code: 'no_leader' });
  world.elect('a');
  await world.scheduler.runFor(100);
  assert.equal(await world.shown(b), 1, 'the stand-in hands its alerts to the leader');
});

for (const [who, next] of [
  ['the next leader', 'a'],
  ['a stand-in that is elected', 'b'],
] as const)
  test(`${who} learns what was sent without a quorum, and does not send it again`, async (context) => {
    let pages = 0;
    const receiver = createServer((request, response) => {
      pages++;
      // Raft names the leader before it reports the change.
      if (next === 'b') world.leader = next;
      request.resume().on('end', () => response.end());
    });
    await once(receiver.listen(0, '127.0.0.1'), 'listening');
    context.after(() => receiver.close());
    const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
    const paging = { ...config, receivers: [receiverConfig('r', [webhookConfig({ url })])] };
    const world = new World();
    const [a, b] = [world.node('a'), world.node('b')];
    for (const service of [a, b]) service.configure(paging);
    /** Advances virtual time, yielding to the event loop so that the real receiver can respond. */
    const pass = async (minutes: number): Promise<void> => {
      for (let second = 0; second < minutes * 60; second++) {
        await world.scheduler.runFor(1_000);
        await new Promise(setImmediate);
      }
    };
    world.split('b');
    await world.post(a);
    while (pages === 0) await pass(1);
    await pass(1);
    world.elect(next);
    await world.post(b);
    await pass(4);
    assert.equal(pages, 1);
    for (const service of [a, b]) service.configure(undefined);
  });

test('retries continue across a reload, which is not counted as a failure', async (context) => {
  const statuses: number[] = [];
  const world = new World();
  const service = world.node('a');
  const receiver = createServer((request, response) => {
    if (statuses.length === 0) service.configure(paging);
    statuses.push(statuses.length === 0 ? 503 : 200);
    request.resume().on('end', () => response.writeHead(statuses.at(-1) ?? 0).end());
  });
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  context.after(() => receiver.close());
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  const paging = { ...config, receivers: [receiverConfig('r', [webhookConfig({ url })])] };
  service.configure(paging);
  world.elect('a');
  await world.post(service);
  // Far less than the group interval, so the group's next flush cannot be what retries.
  await world.scheduler.runFor(40_000);
  const signal = AbortSignal.timeout(20_000);
  while (statuses.length < 2) await once(receiver, 'request', { signal });
  assert.deepEqual(statuses, [503, 200]);
  assert.doesNotMatch(await world.registry.metrics(), /notifications_failed_total.* 1/);
  service.configure(undefined);
});

/** A leader that has made its first attempt at a notification with a deadline of 10 s. The test gives each response. */
async function notifying(context: TestContext) {
  const world = new World();
  const service = world.node('a');
  const responses: ServerResponse[] = [];
  const receiver = createServer((request, response) =>
    request.resume().on('end', () => responses.push(response)),
  );
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  context.after(() => {
    service.configure(undefined);
    receiver.close().closeAllConnections();
  });
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  const reload = () =>
    service.configure({
      ...config,
      route: routeConfig({ receiver: 'r', groupWaitMs: 30_000, groupIntervalMs: 10_000 }),
      receivers: [receiverConfig('r', [webhookConfig({ url })])],
    });
  const attempt = (index: number) =>
    until(`attempt ${index + 1}`, async () => {
      await world.scheduler.runFor(0);
      return responses[index];
    });
  reload();
  world.elect('a');
  await world.post(service);
  await world.scheduler.runFor(31_000);
  const counted = (pattern: RegExp) =>
    until(`the metric ${pattern}`, async () => pattern.exec(await world.registry.metrics())?.[0]);
  const refuse = async (index: number, status: number, headers = {}) => {
    (await attempt(index)).writeHead(status, headers).end();
    await counted(new RegExp(`requests_failed_total.* ${index + 1}`));
  };
  return { world, service, reload, attempt, refuse, counted };
}

test("a notification that reaches its deadline after a reload reports the receiver's last response", async (context) => {
  const { world, service, reload, attempt, refuse, counted } = await notifying(context);
  await refuse(0, 503);
  reload();
  reload();
  await attempt(1);
  assert.match(await world.registry.metrics(), /notifications_total\{integration="webhook"\} 1$/m);
  await world.scheduler.runFor(10_000);
  assert.match(await counted(/notifications_failed_total.* 1/), /reason="serverError"/);
  assert.match(service.problems()[0]?.message ?? '', /status code 503/);
});

test('Retry-After extends the deadline of a notification once, however often the node reloads', async (context) => {
  const { world, reload, refuse } = await notifying(context);
  await refuse(0, 429, { 'retry-after': '60' });
  await world.scheduler.runFor(30_000);
  reload();
  await world.scheduler.runFor(31_000);
  await refuse(1, 429, { 'retry-after': '60' });
  assert.doesNotMatch(await world.registry.metrics(), /notifications_failed_total.* 1/);
  reload();
  await world.scheduler.runFor(11_000);
  assert.match(await world.registry.metrics(), /notifications_failed_total.*reason="rateLimited"\} 1/);
});

test("a failing receiver is an error only while it is the admin's", async (context) => {
  const server = createServer((_, response) => response.writeHead(404).end());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const receiver = receiverConfig('r', [webhookConfig({ url })]);
  const world = new World();
  const service = world.node('a');
  context.after(() => service.configure(undefined));
  const severityWith = (only: typeof receiver) => {
    service.configure({ ...config, route: { ...config.route, receiver: only.name }, receivers: [only] });
    return service.problems()[0]?.severity;
  };
  assert.equal(severityWith(receiver), undefined);
  world.elect('a');
  await world.post(service);
  await world.scheduler.runFor(40_000);
  await until('the notification has failed', () => service.problems().length > 0);
  const team = { id: 'user:shop', scope: [], isExclusive: false, templateFiles: [], secrets: [] };
  assert.equal(severityWith(receiver), 'error');
  assert.equal(severityWith({ ...receiver, team }), 'warning');
  assert.equal(severityWith({ ...receiver, team, name: 'renamed' }), undefined);
  const routes = [{ ...config.route, receiver: 'r', matchers: [parseMatcher('torchring="heartbeat"')] }];
  service.configure({ ...config, route: { ...config.route, routes }, receivers: [receiver] });
  assert.equal(service.problems()[0]?.severity, 'warning');
});

test('an exception of the dispatcher is an error in the status until a reload, and alerts are still listed', async () => {
  const world = new World();
  const service = world.node('a');
  const always = {
    times: undefined,
    weekdays: undefined,
    daysOfMonth: undefined,
    months: undefined,
    years: undefined,
  };
  service.configure({
    ...config,
    receivers: [receiverConfig('r', [])],
    route: { ...config.route, muteTimeIntervals: ['night'] },
    timeIntervals: [{ name: 'night', timeIntervals: [{ ...always, location: 'Mars/Base' }] }],
  });
  world.elect('a');
  await world.post(service);
  await world.scheduler.runFor(40_000);
  const [problem, ...more] = service.problems();
  assert.deepEqual([problem?.code, problem?.severity, more], ['routing_failing', 'error', []]);
  assert.match(problem?.message ?? '', /^Failed to evaluate the time interval "night".*Mars/);
  assert.equal(await world.shown(service), 1);
  service.configure({ ...config, receivers: [receiverConfig('r', [])] });
  assert.deepEqual(service.problems(), []);
});

test('without a leader a post ends with an error before its deadline, and leaves no timer', async () => {
  const world = new World();
  const service = world.node('a');
  const startedMs = world.scheduler.clock.monotonicMs();
  await assert.rejects(world.post(service), { code: 'no_leader' });
  assert.ok(world.scheduler.clock.monotonicMs() - startedMs <= 5_000);
  assert.equal(world.scheduler.clock.pending, 0);
});

test('rule groups resend all alerts when the leader changes, and again when the dispatcher is ready', async () => {
  const world = new World();
  world.node('a');
  world.node('b');
  world.elect('a');
  assert.equal(world.resends, 3);
  world.elect('a');
  assert.equal(world.resends, 3);
  world.elect('b');
  assert.equal(world.resends, 6);
});

test('a node that leads again starts its new dispatcher only after the old one has stopped', async () => {
  const world = new World();
  const service = world.node('a');
  world.elect('a');
  await world.scheduler.runFor(10);
  world.hooks.get('a')?.onLeading?.(false);
  world.hooks.get('a')?.onLeading?.(true);
  await world.scheduler.runFor(100);
  await world.post(service);
});

test('an invalid alert is not retried', async () => {
  const world = new World();
  const service = world.node('a');
  world.elect('a');
  const startedMs = world.scheduler.clock.monotonicMs();
  await assert.rejects(world.scheduler.runUntilSettled(service.post([{ labels: {} }])), {
    code: 'bad_alerts',
  });
  assert.ok(world.scheduler.clock.monotonicMs() - startedMs < 200);
});

test("the leader's reply tells a rule on any node how many of its alerts had no room, and the leader lists those of others", async () => {
  const world = Object.assign(new World(), { alertBytesMax: 1 });
  const [a, b] = [world.node('a'), world.node('b')];
  world.elect('a');
  const alerts = ['x', 'y'].map((alertname) => ({ labels: { alertname } }));
  for (const service of [a, b])
    assert.equal(await world.scheduler.runUntilSettled(service.post(alerts, { shard: 0, epoch: 1 })), 2);
  assert.deepEqual(world.refused, []);
  await world.scheduler.runUntilSettled(b.post(alerts));
  assert.deepEqual(world.refused, ['x', 'y']);
});

test('a stop waits for a notification in flight only for the time that it has left', async (context) => {
  const { world, service, attempt } = await notifying(context);
  await attempt(0);
  let hasStopped = false;
  void service.stop(1_000).then(() => {
    hasStopped = true;
  });
  await world.scheduler.runFor(900);
  assert.equal(hasStopped, false);
  await world.scheduler.runFor(3_500);
  assert.equal(hasStopped, true);
});
