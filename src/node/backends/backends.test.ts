import assert from 'node:assert/strict';
import test from 'node:test';
import { Registry } from '@prometheus-io/client';
import { LocalWorkers, targetsCall, type WorkerMessage } from '../../actors/index.ts';
import { alertmanagerConfig } from '../../alerts/alertmanager/testing/config.ts';
import { SilenceStore } from '../../alerts/state/index.ts';
import type { KeyedEntry, Member } from '../../cluster/index.ts';
import { fakeCluster } from '../../cluster/testing/fake_cluster.ts';
import { type Clock, CodedError, silentLogger } from '../../lib/base/index.ts';
import { controlCall, toJson } from '../../lib/calls/index.ts';
import { TestInbox, VirtualClock } from '../../lib/runtime/testing/index.ts';
import { createCalls } from '../peers/call_transport.ts';
import { createEntrances } from '../wiring/entrances.ts';
import { type AlertmanagerParts, NodeAlertmanagerBackend } from './alertmanager_backend.ts';
import { NodeBackend } from './prometheus_backend.ts';
import { NodeRemoteBackend } from './remote_backend.ts';

const signal = new AbortController().signal;

/** The cluster's silence store. */
function silenceWorld(): { clock: VirtualClock; store: SilenceStore; proposals: () => number } {
  const clock = new VirtualClock();
  const entries = new Map<string, KeyedEntry>();
  let proposals = 0;
  const store = new SilenceStore(
    fakeCluster({
      raft: {
        keyed: () => ({ get: (key) => entries.get(key), entries: () => entries.values() }),
        propose: async (command) => {
          proposals++;
          if (command.kind === 'setSilence') entries.set(command.entry.key, command.entry);
        },
      },
    }).raft,
    clock,
  );
  return { clock, store, proposals: () => proposals };
}

function silence(clock: Clock): object {
  const [startsAt, endsAt] = [0, 60_000].map((inMs) => new Date(clock.nowMs() + inMs).toISOString());
  const matchers = [{ name: 'a', value: 'b', isRegex: false, isEqual: true }];
  return { matchers, startsAt, endsAt, createdBy: 'me', comment: '' };
}

function alertmanager(store: SilenceStore, clock: Clock): NodeAlertmanagerBackend {
  const parts: AlertmanagerParts = {
    cluster: fakeCluster({
      nodeId: 'a',
      raft: { leader: () => 'a', catchUp: async () => true, lacksQuorum: false, group: () => undefined },
      members: { all: () => [] },
      shards: { isProvisional: false },
    }),
    alerts: {
      isConfigured: true,
      history: { list: () => [] },
      post: async () => undefined,
      view: async () => [],
    },
    silences: store,
  };
  const deps = {
    services: () => parts,
    config: () => ({ ...alertmanagerConfig(), shownYaml: '' }),
    clusterName: 'c',
    clock,
    startedAtMs: 0,
    reload: async () => '',
  };
  return new NodeAlertmanagerBackend(deps);
}

test('expiring a silence ends it, and expiring it again succeeds without a change', async () => {
  const { clock, store, proposals } = silenceWorld();
  const backend = alertmanager(store, clock);
  const { silenceID } = await backend.postSilence(silence(clock));
  clock.advance(10);
  await backend.expireSilence(silenceID);
  assert.equal(((await backend.silence(silenceID)) as { status: { state: string } }).status.state, 'expired');
  const before = proposals();
  await backend.expireSilence(silenceID);
  assert.equal(proposals(), before);
  await assert.rejects(backend.expireSilence('unknown'), { code: 'silence_not_found' });
});

test('a filter that is not a matcher is refused', async () => {
  const { clock, store } = silenceWorld();
  const backend = alertmanager(store, clock);
  await assert.rejects(backend.silences(['=~(']), { code: 'bad_matcher' });
  await assert.rejects(backend.silences(['a=~"("']), { code: 'bad_matcher' });
  const query = { active: true, silenced: true, inhibited: true, unprocessed: true, muted: true };
  await assert.rejects(backend.alerts({ ...query, filter: ['a=~"("'], receiverMatchers: [] }), {
    code: 'bad_matcher',
  });
  await backend.postSilence(silence(clock));
  assert.equal(((await backend.silences(['a="b"'])) as unknown[]).length, 1);
});

function prometheus(results: object[], warnings: string[] = []): NodeBackend {
  const parts = {
    calls: { all: async () => ({ results, warnings }) },
    queries: { lookup: () => Promise.reject(new Error('no memory')) },
    targets: {
      invalidTargets: () => [],
      droppedTargets: async () => [{ scrapePool: 'p' }, { scrapePool: 'p' }],
    },
    cluster: { nodeId: 'n', members: { get: () => undefined } },
    externalUrl: 'http://me.example:9090',
    rules: { withLocalPaths: (groups: unknown) => groups },
    ruleCatalog: { groups: new Map(['f.yml;g', 'f.yml;h'].map((key) => [key, {}])) },
  };
  const config = () => ({ prometheus: { scrapeConfigs: [{ jobName: 'p' }, { jobName: 'q' }] } });
  return new NodeBackend({ services: () => parts, config, clock: new VirtualClock() } as never, {} as never);
}

const dataOf = (response: { data: Uint8Array }): Record<string, unknown> =>
  JSON.parse(new TextDecoder().decode(response.data)) as Record<string, unknown>;

test('targets that were dropped are counted by pool, and not at all when only active ones are asked for', async () => {
  const scrapeUrl = 'http://localhost:7/metrics';
  const target = { scrapePool: 'q', labels: { instance: 'i' }, scrapeUrl, node: 'n' };
  const backend = prometheus([target], ['w']);
  const any = await backend.targets({ state: 'any' }, signal);
  assert.deepEqual(dataOf(any)['droppedTargetCounts'], { p: 2, q: 0 });
  assert.deepEqual(any.warnings, ['w']);
  const active = dataOf(await backend.targets({ state: 'active' }, signal));
  assert.equal(active['droppedTargetCounts'], null);
  assert.deepEqual(active['droppedTargets'], []);
  const [first] = active['activeTargets'] as { globalUrl: string }[];
  assert.equal(first?.globalUrl, 'http://me.example:7/metrics');
  const dropped = dataOf(await backend.targets({ state: 'dropped', scrapePool: 'p' }, signal));
  assert.equal((dropped['activeTargets'] as unknown[]).length, 0);
  assert.equal((dropped['droppedTargets'] as unknown[]).length, 2);
});

test('a rule group that no node reports is named', async () => {
  const group = (name: string): object => ({ file: 'f.yml', name, rules: [] });
  const all = { ruleNames: [], ruleGroups: [], files: [], excludeAlerts: false, match: [] };
  const half = prometheus([group('g')]);
  const warning = 'incomplete answer: no node is running rule group f.yml;h';
  assert.deepEqual((await half.rules(all, signal)).warnings, [warning]);
  assert.deepEqual((await half.alerts(signal)).warnings, [warning]);
  const whole = prometheus([group('g'), group('h')]);
  assert.deepEqual((await whole.rules(all, signal)).warnings, []);
});

test('metadata: a limit of 0 returns nothing, and a metric from several targets is listed once', async () => {
  const item = { metric: 'm', type: 'counter', help: 'h', unit: '' };
  const items = [item, item, { ...item, help: 'other' }, { ...item, metric: 'n' }];
  const backend = prometheus(items);
  assert.deepEqual(Object.keys(dataOf(await backend.metadata({}, signal))), ['m', 'n']);
  assert.deepEqual(Object.keys(dataOf(await backend.metadata({ limit: 1 }, signal))), ['m']);
  assert.deepEqual(Object.keys(dataOf(await backend.metadata({ limit: 0 }, signal))), []);
  assert.equal((dataOf(await backend.metadata({ limitPerMetric: 1 }, signal))['m'] as unknown[]).length, 1);
});

test('a cluster-wide report names the node that did not respond and the worker that is down', async () => {
  const workers = new LocalWorkers({ shards: 4, stores: 2, workers: 2 });
  const inbox = new TestInbox<WorkerMessage>('/w');
  workers.set(0, inbox);
  const members = ['a', 'b', 'c'].map(
    (id) => ({ state: id === 'c' ? 'dead' : 'alive', meta: { id } }) as unknown as Member,
  );
  const client = (): never => {
    throw new CodedError('transport_unavailable', 'refused');
  };
  const cluster = { nodeId: 'a', members: { all: () => members }, peers: { client } } as never;
  const calls = createCalls({ cluster, workers, clock: new VirtualClock() });
  const broken = await calls.all(targetsCall, undefined, { signal });
  assert.equal(broken.warnings.length, 2);
  assert.match(broken.warnings.join('\n'), /node a did not answer .*starting/);
  assert.match(broken.warnings.join('\n'), /node b did not answer .*refused/);
  workers.set(1, inbox);
  const whole = calls.all(targetsCall, undefined, { signal });
  await new Promise((resolve) => setImmediate(resolve));
  for (const message of inbox.takeAll()) {
    if (message.type === 'call') message.replyTo.ok([toJson([{ x: 1 }])]);
  }
  assert.deepEqual((await whole).results, [{ x: 1 }, { x: 1 }]);
  await assert.rejects(calls.node('a', controlCall('nonsense'), undefined), { code: 'unknown_call' });
});

test('remote write that no worker accepts gets a retryable status', async () => {
  const workers = new LocalWorkers({ shards: 4, stores: 1, workers: 1 });
  const backend = new NodeRemoteBackend({
    workers,
    entrances: createEntrances(workers, {
      clock: new VirtualClock(),
      log: silentLogger,
      registry: new Registry(),
    }),
    features: [],
    partialResponse: true,
    tableState: async () => ({}),
    limits: { readSamplesMax: 0, readsMax: 1, frameBytesMax: 1, lookbackMs: 1 },
    config: () => undefined,
    clock: new VirtualClock(),
    registry: new Registry(),
  });
  assert.equal((await backend.write(new Uint8Array(1), 1)).status, 503);
});

test('status/tsdb counts the series although label values cannot be counted, and fails rather than report none', async () => {
  const part = {
    series: 7,
    seriesByMetric: [],
    seriesByPair: [],
    valuesByLabel: [],
    minTimeMs: 1,
    headMinTimeMs: 1,
    maxTimeMs: 2,
  };
  const status = await prometheus([part]).tsdbStatus(10, signal);
  assert.partialDeepStrictEqual(dataOf(status), { headStats: { numSeries: 7 } });
  assert.match(String(status.warnings), /label values were not counted \(no memory\)/);
  await assert.rejects(prometheus([], ['n did not answer']).tsdbStatus(10, signal), { code: 'unavailable' });
});
