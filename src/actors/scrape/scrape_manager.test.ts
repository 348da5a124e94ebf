import assert from 'node:assert/strict';
import test from 'node:test';
import { Registry } from '@prometheus-io/client';
import { singleEntry } from '../../cluster/index.ts';
import { type HttpClient, ScrapeError } from '../../collect/scrape/index.ts';
import { batchLines, scrapeConfig } from '../../collect/scrape/testing/fixtures.ts';
import type { Staleness, WriterSpec } from '../../collect/staleness/index.ts';
import { Problems } from '../../lib/base/index.ts';
import { Labels } from '../../lib/model/index.ts';
import { testWorld } from '../../lib/runtime/testing/index.ts';
import { emptyOutcome, Router } from '../../storage/ingest/index.ts';
import type { HostedShards } from '../../storage/shards/index.ts';
import { ClusterView } from '../../storage/shards/index.ts';
import { ScrapeManager } from './scrape_manager.ts';

const intervalMs = 10_000;
const shards = 8;
const config = scrapeConfig({ jobName: 'j', scrapeIntervalMs: intervalMs });

/** A router that keeps what it is given. */
class KeepingRouter extends Router {
  readonly lines: string[] = [];

  override async ingest(batch: Parameters<Router['ingest']>[0]): Promise<ReturnType<typeof emptyOutcome>> {
    this.lines.push(...batchLines(batch));
    return emptyOutcome();
  }
}

class World {
  readonly world = testWorld();
  readonly scheduler = this.world.scheduler;
  readonly view = new ClusterView('a', shards, this.scheduler.clock);
  /** The instances whose series are in the head. */
  readonly stored = new Set<string>();
  readonly #store = {
    hasSeries: (labels: Labels) => this.stored.has(labels.get('instance')),
    sharedText: (text: string) => text,
  };
  readonly #hosted = {
    isMine: () => true,
    store: () => (this.stored.size > 0 ? this.#store : undefined),
  } as unknown as HostedShards;
  readonly router = new KeepingRouter(
    this.view,
    this.#hosted,
    undefined as never,
    this.scheduler.clock,
    async () => ({ series: [], isIncomplete: false }),
  );
  /** `time url` per scrape, in milliseconds since the start. */
  readonly scrapes: string[] = [];
  body = 'm 1\n';
  isHanging = false;
  /** Ends the scrape that hangs. */
  respond: () => void = () => undefined;
  clients = 0;
  closed = 0;
  failClient = false;
  readonly registry = new Registry();
  /** What the targets have told the staleness module. */
  readonly leases: string[] = [];
  readonly staleness = {
    review: () => undefined,
    listedTarget: () => undefined,
    open: ({ id }: WriterSpec) => {
      this.leases.push(`open ${id}`);
      const [wrote, close] = ['wrote', 'close'].map((call) => () => this.leases.push(`${call} ${id}`));
      return { wrote, close };
    },
    isConfigPartial: true,
  } as unknown as Staleness;
  readonly discarded: number[] = [];
  readonly use = {
    limitBytes: 1e9,
    usedBytes: 0,
    discard: (bytes: number) => void this.discarded.push(bytes),
  };
  readonly bodies = { size: 1e8, bodyBytesMax: 1e8 };
  readonly manager = new ScrapeManager(this.view, this.#hosted, this.router, {
    system: this.world.system,
    clock: this.scheduler.clock,
    random: this.scheduler.random,
    log: this.world.system.log,
    registry: this.registry,
    staleness: this.staleness,
    peers: { execute: () => Promise.reject(new Error('no peer responds')) },
    control: {} as never,
    version: '0',
    clusterName: 'c',
    scrapeMemory: { use: this.use, bodies: this.bodies },
    createClient: async (_config, _clock, _room, isLate) => this.#client(isLate),
  });
  readonly startMs = this.scheduler.clock.nowMs();
  #version = 0;
  #ids: number[] = [];
  #lastId = 0;

  #client(isLate = false): HttpClient {
    if (this.failClient && !isLate) throw new ScrapeError('request', 'unable to read TLS file');
    this.clients++;
    let isClosed = false;
    return {
      get: async ({ url, signal }) => {
        if (this.failClient && isLate) throw new ScrapeError('request', 'unable to read TLS file');
        this.scrapes.push(`${this.scheduler.clock.nowMs() - this.startMs} ${url}`);
        if (isClosed) throw new ScrapeError('request', 'the client is closed');
        if (this.isHanging) {
          await new Promise<void>((resolve, reject) => {
            this.respond = resolve;
            signal?.addEventListener('abort', () => reject(new Error('aborted')));
          });
        }
        return { contentType: 'text/plain', body: new TextEncoder().encode(this.body) };
      },
      close: async () => {
        assert.equal(isClosed, false, 'closed once');
        isClosed = true;
        this.closed++;
      },
    };
  }

  own(owner: string, changes: object = {}): void {
    const entries = Array.from({ length: shards }, () => singleEntry(owner, 1));
    this.view.update({
      self: 'a',
      table: { version: ++this.#version, shards: entries },
      live: ['a', 'b'],
      ...changes,
    });
    this.manager.followTable();
  }

  /** Replaces the targets, given by address or by discovered labels. */
  assign(targets: readonly (string | Record<string, string>)[], refusal = ''): void {
    const added = targets.map((target) => ({
      id: ++this.#lastId,
      labels: Labels.fromRecord(typeof target === 'string' ? { __address__: target } : target).flat,
      isLocal: false,
    }));
    this.manager.update({ job: 'j', added, removed: this.#ids, refusal });
    this.#ids = added.map(({ id }) => id);
  }

  async begin(...addresses: string[]): Promise<this> {
    this.own('a');
    await this.configure(config);
    this.assign(addresses);
    return this;
  }

  async configure(...configs: (typeof config)[]): Promise<void> {
    await this.scheduler.runUntilSettled(
      this.manager.configure({ configs, settleMs: 0, evaluationIntervalMs: 60_000 }),
    );
  }

  /** Samples since the last look, as `name value` without times, sorted. */
  take(): string[] {
    return this.router.lines
      .splice(0)
      .map((line) => line.replace(/\{.*\} /, ' ').replace(/ @.*/, ''))
      .sort();
  }

  async run(forMs: number): Promise<void> {
    await this.scheduler.runFor(forMs);
  }
}

const isStale = (line: string): boolean => line.endsWith(' stale');

test('a target is scraped once per interval, always at the same place in it', async () => {
  const world = await new World().begin('t:1', 't:2');
  await world.run(intervalMs * 5);
  const times = world.scrapes
    .filter((line) => line.includes('t:1'))
    .map((line) => Number(line.split(' ')[0]));
  assert.equal(times.length, 5);
  for (const [i, time] of times.entries()) assert.equal(time, (times[0] as number) + i * intervalMs);
  assert.equal(world.scrapes.length, 10);
  assert.equal(world.take().filter((line) => line === 'm 1').length, 10);
});

test('a late scrape gets its scheduled time, unless a member runs the last release', async () => {
  for (const hasOlderMembers of [false, true]) {
    const world = await new World().begin('t:1');
    await world.run(intervalMs);
    const dueMs = world.startMs + Number.parseInt(world.scrapes[0] ?? '', 10) + 2 * intervalMs;
    world.own('b');
    await world.run(dueMs + 200 - world.scheduler.clock.nowMs());
    world.own('a', { live: ['a'], hasOlderMembers });
    await world.run(1_000);
    const sentMs = world.startMs + Number.parseInt(world.scrapes[1] ?? '', 10);
    assert.ok(sentMs >= dueMs + 200);
    const stamp = world.router.lines.findLast((line) => line.startsWith('m{'))?.split('@')[1];
    assert.equal(Number(stamp), hasOlderMembers ? sentMs : dueMs);
  }
});

test('a target that moves to another node leaves no staleness markers', async () => {
  const world = await new World().begin('t:1');
  await world.run(intervalMs);
  world.own('b');
  await world.run(intervalMs * 3);
  assert.equal(world.take().filter(isStale).length, 0);
  assert.equal(world.scrapes.length, 1);
  assert.deepEqual(world.manager.activeTargets(), []);
});

test('a target that moves while it is being scraped finishes and stores that scrape', async () => {
  const world = await new World().begin('t:1');
  world.isHanging = true;
  await world.run(intervalMs);
  world.own('b');
  await world.run(1);
  world.respond();
  await world.run(intervalMs * 2);
  assert.deepEqual(
    world.take().filter((line) => /^(m|up) /.test(line)),
    ['m 1', 'up 1'],
  );
  assert.equal(world.scrapes.length, 1);
});

for (const [change, apply] of Object.entries({
  'is removed': (world: World) => world.assign([]),
  'loses its job': (world: World) => world.configure(),
}))
  test(`a target that ${change} stores its scrape in flight, and writes no markers itself`, async () => {
    const world = await new World().begin('t:1');
    world.isHanging = true;
    await world.run(intervalMs);
    await apply(world);
    await world.run(1);
    world.respond();
    await world.run(intervalMs * 3);
    assert.deepEqual(
      world.take().filter((line) => /^(m|up) /.test(line)),
      ['m 1', 'up 1'],
    );
    assert.deepEqual(
      world.leases.map((call) => call.split(' ')[0]),
      ['open', 'close', 'wrote'],
    );
    assert.deepEqual(world.world.system.paths, []);
  });

test('a reload that changes a job stores the scrapes in flight, and then closes their client', async () => {
  const world = await new World().begin('t:1');
  world.isHanging = true;
  await world.run(intervalMs);
  await world.configure({ ...config, sampleLimit: 100 });
  await world.run(1);
  assert.equal(world.closed, 0);
  world.respond();
  await world.run(1);
  assert.deepEqual([world.take().filter((line) => line.startsWith('up ')), world.closed], [['up 1'], 1]);
});

test('a target with a new address or interval is the same writer, and is never without a lease', async () => {
  const world = await new World().begin();
  world.assign([{ __address__: 't:1', instance: 'a' }]);
  world.assign([{ __address__: 't:2', instance: 'a' }]);
  await world.configure({ ...config, scrapeIntervalMs: 2 * intervalMs });
  assert.deepEqual(
    world.leases.map((call) => call.split(' ')[0]),
    ['open', 'open', 'close', 'open', 'close'],
  );
  assert.equal(new Set(world.leases.map((call) => call.split(' ')[1])).size, 1);
});

test('equal targets are scraped once, for as long as one of them is left', async () => {
  const world = await new World().begin('t:1', 't:1');
  world.manager.update({ job: 'j', added: [], removed: [2], refusal: '' });
  await world.run(intervalMs);
  assert.equal(world.scrapes.length, 1);
  world.manager.update({ job: 'j', added: [], removed: [1], refusal: '' });
  assert.deepEqual(world.manager.activeTargets(), []);
});

test('the list of targets counts as complete only for synced shards and jobs', async () => {
  const world = await new World().begin();
  const { hasAllTargets } = world.staleness;
  assert.equal(hasAllTargets('j', 1), false);
  world.manager.synced({ shards: [1], completeJobs: new Set() });
  assert.deepEqual([hasAllTargets('j', 1), hasAllTargets('removed', 1)], [false, true]);
  world.manager.synced({ shards: [1], completeJobs: new Set(['j']) });
  assert.deepEqual([hasAllTargets('j', 1), hasAllTargets('j', 2)], [true, false]);
  const settings = { configs: [config], isPartial: true, settleMs: 0, evaluationIntervalMs: 1 };
  await world.scheduler.runUntilSettled(world.manager.configure(settings));
  assert.equal(hasAllTargets('j', 1), false);
  world.manager.synced({ shards: [1], completeJobs: new Set(['j']) });
  assert.deepEqual([hasAllTargets('j', 1), hasAllTargets('unread', 1)], [true, false]);
});

test('the memory of a removed target is reported as garbage, if it was ever scraped', async () => {
  const world = await new World().begin('t:1', 't:2');
  await world.run(intervalMs * 2);
  world.assign(['t:1', 't:3']);
  world.assign(['t:1']);
  await world.run(intervalMs);
  assert.deepEqual(world.discarded, [32 * 1024]);
});

test('no job counts as removed before the first configuration', () => {
  const world = new World();
  world.manager.synced({ shards: [1], completeJobs: new Set() });
  assert.equal(world.staleness.hasAllTargets('j', 1), false);
});

test('a reload leaves unchanged jobs and their beat alone, and keeps the targets of changed ones', async () => {
  const world = await new World().begin('t:1');
  await world.run(intervalMs * 2);
  const before = world.scrapes.map((line) => Number(line.split(' ')[0]) % intervalMs);
  await world.configure(scrapeConfig({ jobName: 'j', scrapeIntervalMs: intervalMs }));
  assert.equal(world.clients, 1);
  await world.configure({ ...config, sampleLimit: 100 });
  assert.equal(world.clients, 2);
  await world.run(intervalMs * 2);
  const beats = world.scrapes.map((line) => Number(line.split(' ')[0]) % intervalMs);
  assert.deepEqual(new Set(beats), new Set(before));
  assert.equal(world.scrapes.length, 4);
  assert.equal(world.take().filter(isStale).length, 0);
  assert.equal(world.closed, 1);
});

test('another way to find the targets is no change of the job', async () => {
  const world = await new World().begin('t:1');
  await world.configure({ ...config, serviceDiscoveryConfigs: [{ mechanism: 'static' }] as never });
  assert.equal(world.clients, 1);
});

test('targets that are published while a reload makes its clients are not lost', async () => {
  const world = await new World().begin('t:1');
  const done = world.manager.configure({
    configs: [{ ...config, sampleLimit: 100 }],
    settleMs: 0,
    evaluationIntervalMs: 60_000,
  });
  world.assign(['t:2']);
  await world.scheduler.runUntilSettled(done);
  assert.deepEqual(
    world.manager.activeTargets().map((target) => (target as { scrapeUrl: string }).scrapeUrl),
    ['http://t:2/metrics'],
  );
});

test('the targets of a removed job stop, and its client is closed', async () => {
  const world = await new World().begin('t:1');
  await world.configure();
  await world.run(intervalMs);
  assert.deepEqual([world.scrapes, world.closed], [[], 1]);
  assert.match(world.leases.at(-1) ?? '', /^close/);
});

test('a reload with a job whose files this node lacks still changes the other jobs', async () => {
  const world = await new World().begin('t:1');
  world.failClient = true;
  await world.configure(scrapeConfig({ jobName: 'other' }), { ...config, metricsPath: '/changed' });
  world.failClient = false;
  await world.run(2 * intervalMs);
  assert.match(world.scrapes.at(-1) ?? '', /\/changed$/);
});

test('a node starts without the files of a job, whose targets are scraped when they are there', async () => {
  const world = new World();
  world.failClient = true;
  await world.begin('t:1');
  await world.run(intervalMs);
  const [target] = world.manager.activeTargets() as unknown as { lastError: string; health: string }[];
  assert.equal(target?.lastError, 'unable to read TLS file');
  assert.equal(target?.health, 'down');
  world.failClient = false;
  await world.run(intervalMs);
  assert.equal(world.scrapes.length, 1);
  assert.equal(world.clients, 1);
});

test('pools and their reloads are counted; of a removed job nothing is left', async () => {
  const world = await new World().begin('t:1');
  world.assign(['t:2']);
  await world.configure({ ...config, sampleLimit: 7 });
  await world.configure({ ...config, sampleLimit: 7 });
  const counted = async (): Promise<string[]> =>
    (await world.registry.metrics()).match(
      /^prometheus_target_scrape_pool(s_|_sync|_reloads|_targets).*/gm,
    ) ?? [];
  const totals = [
    'prometheus_target_scrape_pools_total 1',
    'prometheus_target_scrape_pools_failed_total 0',
    'prometheus_target_scrape_pool_reloads_total 1',
    'prometheus_target_scrape_pool_reloads_failed_total 0',
  ];
  assert.deepEqual(await counted(), ['prometheus_target_scrape_pool_targets{scrape_job="j"} 1', ...totals]);
  await world.configure();
  assert.deepEqual(await counted(), totals);
});

test('beyond target_limit every target of the job fails without being asked', async () => {
  const world = await new World().begin('t:1', 't:2');
  world.manager.update({ job: 'j', added: [], removed: [], refusal: 'target_limit exceeded' });
  await world.run(intervalMs);
  assert.deepEqual(world.scrapes, []);
  assert.equal(world.take().filter((line) => line === 'up 0').length, 2);
  const [target] = world.manager.activeTargets() as unknown as { lastError: string; health: string }[];
  assert.match(target?.lastError ?? '', /target_limit exceeded/);
  assert.equal(target?.health, 'down');
});

test('a target that was never scraped shows the zero time', async () => {
  const world = await new World().begin('t:1');
  const [target] = world.manager.activeTargets() as unknown as { lastScrape: string; health: string }[];
  assert.equal(target?.lastScrape, '0001-01-01T00:00:00Z');
  assert.equal(target?.health, 'unknown');
});

test('what is discovered of a target is shown anew without a new start', async () => {
  const world = await new World().begin('t:1');
  world.assign([{ __address__: 't:1', __meta_zone: 'z' }]);
  const [target] = world.manager.activeTargets() as unknown as { discoveredLabels: Record<string, string> }[];
  assert.equal(target?.discoveredLabels['__meta_zone'], 'z');
  assert.equal(world.world.system.paths.length, 1);
});

test('a target that waits for memory may have any job if a relabeling rule can write that label', async () => {
  const rule = { sourceLabels: [], separator: ';', modulus: 0, regex: '__meta_label_(.+)' };
  for (const [label, stage, action, name, jobs] of [
    ['__meta_label_job', 'relabelConfigs', 'labelmap', '$1', undefined],
    ['__meta_label_job', 'relabelConfigs', 'labelmap', 'pod_$1', ['j']],
    ['__meta_label_app', 'relabelConfigs', 'labelmap', 'job', undefined],
    ['__meta_label_app', 'relabelConfigs', 'labelmap', '$1', ['j']],
    ['__meta_label_app', 'relabelConfigs', 'replace', '$1', undefined],
    ['__meta_label_app', 'relabelConfigs', 'replace', 'tag_$1', ['j']],
    ['__meta_label_app', 'metricRelabelConfigs', 'labelmap', '$1', undefined],
  ] as const) {
    const world = new World();
    world.use.usedBytes = 0.95e9;
    world.own('a');
    await world.configure({
      ...config,
      [stage]: [{ ...rule, action, replacement: name, targetLabel: action === 'replace' ? name : '' }],
    });
    world.assign(Array.from({ length: 100 }, (_, i) => ({ __address__: `t:${i}`, [label]: 'shop' })));
    assert.deepEqual(
      world.manager.skipped().map((one) => one.jobs),
      [jobs],
    );
  }
});

test('targets that there is no memory for are named in the status, and start when there is room', async () => {
  const world = new World();
  const problems = () =>
    Problems.of(world.registry)
      .list()
      .filter(({ severity }) => severity === 'error')
      .map(({ message }) => message);
  world.use.usedBytes = 0.95e9;
  await world.begin(...Array.from({ length: 100 }, (_, i) => `t:${i}`));
  world.manager.synced({ shards: [0], completeJobs: new Set(['j']) });
  const skipped = world.manager
    .activeTargets()
    .filter(({ lastError }) => /^scrape skipped/.test(`${lastError}`));
  assert.deepEqual(
    skipped.map(({ health }) => health),
    Array(68).fill('unknown'),
  );
  assert.match(String(problems()), /68 of the targets of job "j" cannot be scraped/);
  assert.equal(world.staleness.hasAllTargets('j', 0), false);
  assert.partialDeepStrictEqual(world.manager.skipped(), [{ jobs: ['j'] }]);
  world.use.usedBytes = 0.5e9;
  await world.run(2 * intervalMs);
  assert.deepEqual(world.manager.skipped(), []);
  assert.equal(world.manager.activeTargets().filter(({ health }) => health === 'up').length, 100);
  assert.deepEqual([problems(), world.staleness.hasAllTargets('j', 0)], [[], true]);
});

test('targets that have moved here pass the new ones that there is no memory for', async () => {
  const world = new World();
  const addresses = Array.from({ length: 100 }, (_, i) => `t:${i}`);
  for (const address of addresses.slice(80)) world.stored.add(address);
  world.use.usedBytes = 0.95e9;
  await world.begin(...addresses);
  await world.run(2 * intervalMs);
  const scraped = world.router.lines.filter((line) => /^\{?(__name__=")?m\b/.test(line)).join();
  assert.deepEqual(
    addresses.slice(79).filter((address) => !scraped.includes(`"${address}"`)),
    ['t:79'],
  );
});

test('a job that is far behind starts no further targets until it has caught up', async () => {
  const world = new World();
  world.bodies.size = 1;
  world.isHanging = true;
  await world.begin(...Array.from({ length: 600 }, (_, i) => `t:${i}`));
  await world.run(intervalMs);
  const added = [{ id: 1_000, labels: ['__address__', 'late:1'], isLocal: false }];
  world.manager.update({ job: 'j', added, removed: [], refusal: '' });
  const late = () => world.manager.activeTargets().find(({ scrapeUrl }) => scrapeUrl.includes('late'));
  assert.match(`${late()?.['lastError']}`, /no memory or time for 1 of/);
  world.bodies.size = 1e8;
  world.isHanging = false;
  world.respond();
  await world.run(2 * intervalMs);
  assert.equal(late()?.['health'], 'up');
});
