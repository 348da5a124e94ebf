import assert from 'node:assert/strict';
import test from 'node:test';
import { singleEntry } from '../../cluster/index.ts';
import { populateTarget, Relabeler, type ScrapeConfig } from '../../collect/scrape/index.ts';
import { dropMetric, scrapeConfig } from '../../collect/scrape/testing/fixtures.ts';
import { Registry, seededRandom, silentLogger } from '../../lib/base/index.ts';
import { isCall } from '../../lib/calls/testing/index.ts';
import { fromFlat, Labels, placementShard } from '../../lib/model/index.ts';
import { DeterministicScheduler, TestInbox } from '../../lib/runtime/testing/index.ts';
import { workerOfShard } from '../../storage/shards/index.ts';
import { LocalWorkers } from '../control/local_workers.ts';
import {
  type GroupMessage,
  pageTakenCall,
  type TargetsSync,
  type WorkerMessage,
} from '../worker/messages.ts';
import { TargetAssigner } from './target_assigner.ts';

const layout = { shards: 16, stores: 4, workers: 2 };
const dropRule = { ...dropMetric('drop.*'), sourceLabels: ['__address__'] };
const config = scrapeConfig({ jobName: 'j', relabelConfigs: [dropRule] });

const group = (source: string, ...addresses: string[]): GroupMessage => ({
  source,
  labels: [],
  targets: addresses.map((address) => ['__address__', address]),
});
const numbered = (count: number): string[] => Array.from({ length: count }, (_, i) => `t:${i}`);

class World {
  readonly scheduler = new DeterministicScheduler(1);
  readonly registry = new Registry();
  readonly inboxes = [0, 1].map((index) => new TestInbox<WorkerMessage>(`/worker-${index}`));
  /** The addresses that each worker holds, by ID. */
  readonly held = [0, 1].map(() => new Map<number, string>());
  readonly assigner: TargetAssigner;
  refusal = '';
  sync: TargetsSync | undefined;

  constructor(isOwned: (shard: number) => boolean = () => true) {
    const workers = new LocalWorkers(layout);
    for (const [index, inbox] of this.inboxes.entries()) workers.set(index, inbox);
    const { clock } = this.scheduler;
    this.assigner = new TargetAssigner({
      nodeId: 'a',
      workers,
      clock,
      log: silentLogger,
      registry: this.registry,
    });
    this.assigner.configure([config]);
    this.own(isOwned);
  }

  own(isOwned: (shard: number) => boolean): void {
    const shards = Array.from({ length: layout.shards }, (_, i) => singleEntry(isOwned(i) ? 'a' : 'b', 1));
    this.assigner.setTable({ version: 1, shards });
  }

  /** Returns how many additions and removals the workers have received. */
  async deliver(): Promise<number> {
    await this.scheduler.runFor(1_000);
    let count = 0;
    let hasMore = false;
    for (const [index, inbox] of this.inboxes.entries()) {
      for (const message of inbox.takeAll()) {
        if (isCall(pageTakenCall, message)) {
          message.replyTo.ok(undefined);
          hasMore = true;
          continue;
        }
        if (message.type === 'targetsSynced') this.sync = message.sync;
        if (message.type !== 'targets') continue;
        const { added, removed, refusal } = message.update;
        for (const { id, labels } of added) this.held[index]?.set(id, fromFlat(labels).get('__address__'));
        for (const id of removed) this.held[index]?.delete(id);
        this.refusal = refusal;
        count += added.length + removed.length;
      }
    }
    return hasMore ? count + (await this.deliver()) : count;
  }

  get addresses(): string[][] {
    return this.held.map((held) => [...held.values()].sort());
  }
}

test('after any sequence of updates, reloads and moves, each worker holds exactly its own targets', async () => {
  const random = seededRandom(7);
  const world = new World();
  let [groups, current, mask]: [GroupMessage[], ScrapeConfig, number] = [[], config, 0xffff];
  const address = (): string => `${random.below(5) === 0 ? 'drop' : 't'}:${random.below(30)}`;
  const expected = (index: number): string[] =>
    groups
      .flatMap(({ targets }) => targets.map((flat) => populateTarget(fromFlat(flat), current)))
      .flatMap((target) => {
        const shard = target.kind === 'target' ? placementShard(target.publicLabels, layout.shards) : -1;
        const isOwn = shard >= 0 && (mask >> shard) & 1 && workerOfShard(shard, layout) === index;
        return isOwn ? [target.discoveredLabels.get('__address__')] : [];
      })
      .sort();
  for (let step = 0; step < 600; step++) {
    const kind = random.below(6);
    if (kind === 0) {
      mask = random.below(0x10000);
      world.own((shard) => ((mask >> shard) & 1) === 1);
    } else if (kind === 1) {
      const rename = {
        ...dropRule,
        action: 'replace' as const,
        targetLabel: 'instance',
        replacement: `${step}`,
      };
      current = { ...config, relabelConfigs: [[], [dropRule], [rename]][random.below(3)] ?? [] };
      world.assigner.configure([current]);
    } else {
      groups = groups
        .filter(() => random.below(4) > 0)
        .map((one) => (random.below(4) > 0 ? one : { ...one }));
      groups.push(group(`s${random.below(3)}`, ...Array.from({ length: random.below(6) }, address)));
      world.assigner.setGroups('j', groups, true);
    }
    if (random.below(3) > 0) continue;
    await world.deliver();
    assert.deepEqual(world.addresses, [expected(0), expected(1)], `step ${step}`);
  }
});

test('an update relabels and sends only what has changed, and a shard move relabels nothing', async (context) => {
  const relabel = context.mock.method(Relabeler.prototype, 'apply');
  const world = new World();
  const cost = async (groups?: GroupMessage[]): Promise<{ relabeled: number; sent: number }> => {
    relabel.mock.resetCalls();
    if (groups !== undefined) world.assigner.setGroups('j', groups, true);
    const sent = await world.deliver();
    return { sent, relabeled: relabel.mock.callCount() };
  };
  const pods = numbered(2_000).map((address) => group(address, address, `drop-${address}`));
  assert.deepEqual(await cost(pods), { relabeled: 4_000, sent: 2_000 });
  assert.deepEqual(await cost([...pods.slice(1), group('new', 'new:1')]), { relabeled: 1, sent: 2 });
  assert.deepEqual(await cost(pods), { relabeled: 2, sent: 2 });
  // A failover of discovery yields equal groups, and a file lists its groups by position.
  assert.deepEqual(await cost(structuredClone(pods)), { relabeled: 0, sent: 0 });
  const shifted = pods.slice(1).map((pod, i) => ({ ...pod, source: `t:${i}` }));
  assert.deepEqual(await cost(shifted), { relabeled: 0, sent: 1 });
  assert.deepEqual(await cost([group('one', ...numbered(2_001).slice(1))]), { relabeled: 1, sent: 1 });
  world.assigner.configure([config, scrapeConfig({ jobName: 'other' })]);
  assert.deepEqual(await cost(), { relabeled: 0, sent: 0 });
  world.own((shard) => shard > 0);
  const lost = await cost();
  world.own(() => true);
  assert.deepEqual(await cost(), lost);
  assert.ok(lost.relabeled === 0 && lost.sent > 80 && lost.sent < 170, JSON.stringify(lost));
});

test('a worker that has restarted gets its targets again, and learns which jobs are complete', async () => {
  const world = new World((shard) => shard < 2);
  world.assigner.setGroups('j', [group('s', ...numbered(50))], false);
  await world.deliver();
  assert.deepEqual(world.sync, { shards: [0, 1], completeJobs: new Set() });
  const before = world.addresses;
  world.held[1]?.clear();
  world.assigner.replayTo(world.inboxes[1] as TestInbox<WorkerMessage>);
  assert.equal(await world.deliver(), before[1]?.length);
  assert.deepEqual(world.addresses, before);
  world.assigner.setGroups('j', [], true);
  await world.deliver();
  assert.deepEqual(world.sync?.completeJobs, new Set(['j']));
});

test('target_limit counts the distinct targets of the whole cluster', async () => {
  const world = new World((shard) => shard === 0);
  world.assigner.configure([{ ...config, targetLimit: 2 }]);
  world.assigner.setGroups('j', [group('s', 't:1', 't:1', 't:2', 'drop:1')], true);
  await world.deliver();
  assert.equal(world.refusal, '');
  world.assigner.setGroups('j', [group('s', 't:1', 't:2', 't:3')], true);
  await world.deliver();
  assert.equal(world.refusal, 'target_limit exceeded (number of targets: 3, limit: 2)');
  world.assigner.configure([config]);
  await world.deliver();
  assert.equal(world.refusal, '');
});

test('targets of this machine go to a worker whichever node owns their shards', async () => {
  const world = new World(() => false);
  world.assigner.setGroups('j', [{ ...group('docker', 't:1'), isLocal: true }, group('s', 't:2')], true);
  await world.deliver();
  assert.deepEqual(world.addresses.flat(), ['t:1']);
});

test('dropped targets are listed up to keep_dropped_targets, and invalid ones are counted', async () => {
  const world = new World();
  world.assigner.configure([{ ...config, keepDroppedTargets: 1 }]);
  world.assigner.setGroups('j', [group('s', 'drop:1', 't:1', 'a/b', 'drop:2', 'drop:3')], true);
  await world.deliver();
  const dropped = populateTarget(Labels.fromRecord({ __address__: 'drop:1' }), config);
  assert.deepEqual(await world.scheduler.runUntilSettled(world.assigner.droppedTargets()), [
    { discoveredLabels: dropped.discoveredLabels.toRecord(), scrapePool: 'j' },
    { scrapePool: 'j', omitted: 2 },
  ]);
  assert.match(await world.registry.metrics(), /^prometheus_target_sync_failed_total{scrape_job="j"} 1$/m);
  assert.deepEqual(
    world.assigner.invalidTargets().map(({ error }) => error),
    ['"a/b" is not a valid hostname'],
  );
  assert.match(await world.registry.metrics(), /targets_invalid/);
  world.assigner.configure([]);
  assert.doesNotMatch(await world.registry.metrics(), /scrape_job="j"|targets_invalid/);
});
