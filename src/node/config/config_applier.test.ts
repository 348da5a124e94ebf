import assert from 'node:assert/strict';
import test from 'node:test';
import { configureCall, LocalWorkers, type WorkerMessage } from '../../actors/index.ts';
import { type ClusterHooks, emptyTable, type Member, type ShardTable } from '../../cluster/index.ts';
import { fakeCluster } from '../../cluster/testing/fake_cluster.ts';
import { CodedError, silentLogger } from '../../lib/base/index.ts';
import { isCall } from '../../lib/calls/testing/index.ts';
import { TestInbox, VirtualClock } from '../../lib/runtime/testing/index.ts';
import { ConfigApplier } from './config_applier.ts';
import { type LoadedConfig, loadConfig } from './load_config.ts';

async function configOf(interval: string, ...jobs: readonly string[]): Promise<LoadedConfig> {
  const text = `
global: {scrape_interval: ${interval}, evaluation_interval: 10s}
scrape_configs: [${['{job_name: j, static_configs: [{targets: [a]}]}', ...jobs].join()}]
`;
  const files = { readText: async () => text, glob: async () => [] } as unknown as Parameters<
    typeof loadConfig
  >[1];
  return loadConfig({ prometheus: 'prometheus.yml', alertmanager: '' }, files);
}

type Scrape = Extract<WorkerMessage, { type: 'call' }>;

class World {
  readonly clock = new VirtualClock();
  readonly workers = new LocalWorkers({ shards: 4, stores: 2, workers: 2 });
  readonly inboxes = [new TestInbox<WorkerMessage>('/w0'), new TestInbox<WorkerMessage>('/w1')];
  readonly applied: string[] = [];
  readonly replayed: unknown[] = [];
  readonly placements: unknown[] = [];
  awaitsDeletions = false;
  hooks: ClusterHooks | undefined;
  table: ShardTable = { ...emptyTable(4), version: 7 };
  readonly applier = new ConfigApplier(
    {
      cluster: fakeCluster({
        pendingGaps: { list: [] },
        nodeId: 'a',
        health: { records: [], demoted: [], excluded: [] },
        shards: { table: () => this.table, isProvisional: false, unorderedWrites: () => ({}) },
        raft: { lacksQuorum: false, keyed: () => ({ get: () => undefined, entries: () => [] }) },
        members: {
          version: 2,
          hasVersion: () => true,
          diskOf: () => 0,
          committed: () => [],
          hasUnlistedData: () => false,
          all: () =>
            (['alive', 'suspect', 'dead', 'left'] as const).map(
              (state) =>
                ({
                  state,
                  meta: { id: state, advertiseAddress: 'h:1', streamPorts: [] },
                }) as unknown as Member,
            ),
        },
        placement: { configure: (rules, keptMs) => this.placements.push([rules, keptMs()]) },
        events: {
          subscribe: (hooks) => {
            this.hooks = hooks;
            hooks.onTable?.(this.table);
            return () => {
              this.hooks = undefined;
            };
          },
        },
      }),
      seriesLimits: { configure: () => undefined },
      owners: { configure: () => undefined },
      agreement: { configure: () => undefined },
      awaitsDeletions: () => this.awaitsDeletions,
      deletions: () => ({ last: 0, entries: [] }),
      workers: this.workers,
      ruleCatalog: { configure: () => this.applied.push('rules') },
      rules: {
        setTable: () => this.applied.push('table'),
        tellWorkers: async () => undefined,
      },
      teamRouting: { configure: () => this.applied.push('alerts') },
      endpoints: { configure: () => undefined },
      discovery: { configure: () => this.applied.push('discovery') },
      targets: {
        configure: () => undefined,
        setTable: () => undefined,
        replayTo: (worker) => this.replayed.push(worker),
      },
      tracing: { configure: () => Promise.resolve() },
      queryLog: { open: () => Promise.resolve(undefined), use: () => undefined },
      externalUrl: 'http://n',
      clock: this.clock,
      log: silentLogger,
    },
    {
      isAgent: false,
      isShadow: false,
      agentMinTimeMs: 0,
      agentTruncateIntervalMs: 0,
      enableFeatures: [],
      queryMaxConcurrency: 1,
      rulesResendDelayMs: 1,
      rulesForOutageToleranceMs: 1,
      storagePath: '.',
      retentionTimeMs: 86_400_000,
      retentionSizeBytes: 0,
      queryLookbackDeltaMs: 300_000,
      scrapeAdjustTimestamps: true,
      scrapeTimestampToleranceMs: 2,
      rulesForGracePeriodMs: 1,
    },
  );

  constructor() {
    for (const [i, inbox] of this.inboxes.entries()) this.workers.set(i, inbox);
  }

  /**
   * The messages that a worker has received since the last call. It responds to scrape settings with `error`, if
   * given.
   */
  async told(index: number, error?: Error): Promise<string[]> {
    await settle();
    const told = this.inboxes[index]?.takeAll() ?? [];
    for (const message of told) {
      if (!isCall(configureCall, message)) continue;
      if (error === undefined) message.replyTo.ok(undefined);
      else message.replyTo.fail(error);
    }
    await settle();
    return told.map((message) => {
      if (message.type === 'cluster')
        return `cluster ${message.state.table.version} ${message.state.live.join(' ')}`;
      return isCall(configureCall, message) ? `scrape ${message.request.settleMs}` : message.type;
    });
  }
}

const settle = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const refusal = new CodedError('request', 'unable to read TLS file');

test('workers get the configuration first, then the other services, then cluster changes are followed', async () => {
  const world = new World();
  const done = world.applier.apply(await configOf('5s'));
  assert.deepEqual(await world.told(0), ['scrape 20000']);
  assert.deepEqual(world.applied, []);
  assert.deepEqual(await world.told(1), ['scrape 20000']);
  await done;
  assert.deepEqual(world.applied, ['discovery', 'rules', 'alerts', 'table']);
  assert.deepEqual(await world.told(0), ['cluster 7 alive suspect']);
  world.hooks?.onMembers?.([]);
  assert.deepEqual(await world.told(1), ['cluster 7 alive suspect', 'cluster 7 alive suspect']);
});

test('a configuration that one worker refuses is rolled back on the others', async () => {
  const world = new World();
  const first = world.applier.apply(await configOf('10s'));
  await Promise.all([world.told(0), world.told(1)]);
  await first;
  await Promise.all([world.told(0), world.told(1)]);
  world.applied.length = 0;
  const second = world.applier.apply(await configOf('60s'));
  second.catch(() => undefined);
  assert.deepEqual(await world.told(0), ['scrape 120000']);
  assert.deepEqual(await world.told(1, refusal), ['scrape 120000']);
  await assert.rejects(second, /TLS/);
  assert.deepEqual(world.applied, []);
  assert.deepEqual(await world.told(0), ['cluster 7 alive suspect', 'scrape 20000']);
  assert.deepEqual(await world.told(1), []);
});

test('a restarted worker gets the shard table at once, and its jobs until it accepts them', async () => {
  const world = new World();
  const done = world.applier.apply(await configOf('10s'));
  await Promise.all([world.told(0), world.told(1)]);
  await done;
  const again = new TestInbox<WorkerMessage>('/again');
  world.inboxes[0] = again;
  world.workers.set(0, again);
  world.applier.tellAll(again);
  assert.deepEqual(await world.told(0, refusal), ['cluster 7 alive suspect', 'scrape 20000']);
  assert.deepEqual(world.replayed, []);
  world.clock.advance(10_000);
  assert.deepEqual(await world.told(0), ['cluster 7 alive suspect', 'scrape 20000']);
  assert.deepEqual(world.replayed, [again]);
  world.clock.advance(60_000);
  assert.deepEqual(await world.told(0), []);
});

test('a worker that starts during a reload ends up with the new configuration', async () => {
  const world = new World();
  const first = world.applier.apply(await configOf('10s'));
  await Promise.all([world.told(0), world.told(1)]);
  await first;
  await Promise.all([world.told(0), world.told(1)]);
  const second = world.applier.apply(await configOf('60s'));
  await world.told(1);
  const old = world.inboxes[0]?.takeAll() as Scrape[];
  const again = new TestInbox<WorkerMessage>('/again');
  world.inboxes[0] = again;
  world.workers.set(0, again);
  world.applier.tellAll(again);
  assert.deepEqual(await world.told(0), ['cluster 7 alive suspect', 'scrape 20000']);
  old[0]?.replyTo.ok(undefined);
  await second;
  assert.deepEqual(await world.told(0), ['cluster 7 alive suspect', 'scrape 120000']);
});

test('reloads are applied one after the other', async () => {
  const world = new World();
  const both = [world.applier.apply(await configOf('10s')), world.applier.apply(await configOf('60s'))];
  assert.deepEqual(await world.told(0), ['scrape 20000']);
  assert.deepEqual(await world.told(0), []);
  await world.told(1);
  assert.ok((await world.told(0)).includes('scrape 120000'));
  await world.told(1);
  await Promise.all(both);
});

test('after a stop nothing is sent and no timer is left', async () => {
  const world = new World();
  const done = world.applier.apply(await configOf('10s'));
  await Promise.all([world.told(0), world.told(1)]);
  await done;
  world.applier.tellAll(world.inboxes[0] as TestInbox<WorkerMessage>);
  await world.told(0, refusal);
  assert.equal(world.clock.pending, 1);
  world.applier.stop();
  assert.equal(world.clock.pending, 0);
  assert.equal(world.hooks, undefined);
});

test("the jobs' placement labels reach the cluster in a fixed order", async () => {
  const world = new World();
  const jobs = ['{job_name: b, placement_labels: [path, code]}', '{job_name: a, placement_labels: [le]}'];
  const done = world.applier.apply(await configOf('5s', ...jobs));
  await Promise.all([world.told(0), world.told(1)]);
  await done;
  const rules = [
    { job: 'a', labels: ['le'] },
    { job: 'b', labels: ['code', 'path'] },
  ];
  assert.deepEqual(world.placements, [[rules, 86_400_000 + 8_640_000]]);
});

test('the workers are not prepared while deletions keep the shard table from them', async () => {
  const world = new World();
  world.awaitsDeletions = true;
  const done = world.applier.apply(await configOf('5s'));
  await Promise.all([world.told(0), world.told(1), done]);
  assert.deepEqual(await world.told(0), ['cluster 0 alive suspect']);
  assert.equal(world.applier.hasPreparedWorkers, false);
  world.awaitsDeletions = false;
  world.applier.tellWorkers();
  assert.deepEqual(await world.told(0), ['cluster 7 alive suspect']);
  assert.equal(world.applier.hasPreparedWorkers, true);
});
