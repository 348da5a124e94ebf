import assert from 'node:assert/strict';
import test from 'node:test';
import {
  NoRoomError,
  ScrapeAdmission,
  type ScrapeLoop,
  type ScrapeResult,
} from '../../collect/scrape/index.ts';
import { delay } from '../../lib/base/index.ts';
import { Labels, type WriteBatch, WriteBatchBuilder } from '../../lib/model/index.ts';
import { BehaviorTestKit, testWorld, VirtualClock } from '../../lib/runtime/testing/index.ts';
import type { IngestOutcome } from '../../storage/ingest/index.ts';
import { emptyOutcome } from '../../storage/ingest/index.ts';
import { SampleVerdict } from '../../storage/tsdb/index.ts';
import { refusedSamples, type TargetDeps, type TargetMessage, targetProps } from './target_actor.ts';

const intervalMs = 10_000;

function depsOf(
  scrape: ScrapeLoop['scrape'],
  changes: Partial<TargetDeps> = {},
): TargetDeps & { stored: string[]; released: WriteBatch[] } {
  const stored: string[] = [];
  const released: WriteBatch[] = [];
  const loop = {
    target: { intervalMs, url: 'http://t/' },
    scrape: async (...given: Parameters<typeof scrape>) =>
      Object.assign({ bodyBytes: 0 }, await scrape(...given)),
    release: (batch: WriteBatch) => released.push(batch),
    noteRefused: () => undefined,
  };
  return {
    intervalMs,
    loop: () => loop as unknown as ScrapeLoop,
    admission: new ScrapeAdmission(new VirtualClock()).ofJob('job'),
    offsetMs: 1_000,
    status: { health: 'unknown', lastError: '', lastScrapeMs: 0, lastDurationMs: 0 },
    refusal: '',
    ingest: async ({ series }) => {
      stored.push(String(series.at(0)?.get('__name__')));
      return emptyOutcome();
    },
    onStored: () => undefined,
    stored,
    released,
    ...changes,
  };
}

test('a scrape that is late within the configured tolerance gets its scheduled timestamp', async () => {
  for (const [timestampToleranceMs, lateMs] of [
    [undefined, 0],
    [40, 0],
    [0, 40],
  ]) {
    const stamps: number[] = [];
    const scrape = (timestampMs: number): Promise<never> => {
      stamps.push(timestampMs);
      return new Promise(() => undefined);
    };
    const deps = depsOf(
      scrape,
      timestampToleranceMs === undefined ? {} : { timestampToleranceMs: () => timestampToleranceMs },
    );
    const kit = new BehaviorTestKit<TargetMessage>(targetProps(deps).create());
    const [first] = await kit.start();
    assert.ok(first?.effect === 'timerStarted' && first.message.type === 'scrape');
    const { scheduledMs } = first.message as Extract<TargetMessage, { type: 'scrape' }>;
    kit.clock.advance(scheduledMs - kit.clock.nowMs() + 40);
    await kit.run(first.message);
    assert.deepEqual(stamps, [scheduledMs + (lateMs ?? 0)]);
  }
});

test('a scrape that is a whole interval late takes the place of the next one', async () => {
  const { scheduler, system } = testWorld();
  const stamps: number[] = [];
  const deps = depsOf(async (timestampMs) => {
    stamps.push(timestampMs);
    return { batch: new WriteBatchBuilder().finish(), counts: {}, timestampMs } as ScrapeResult;
  });
  const actor = system.spawn(targetProps(deps), 'target');
  await scheduler.runFor((intervalMs + 1_000 - 1 - (scheduler.clock.nowMs() % intervalMs)) % intervalMs);
  const dueMs = scheduler.clock.nowMs() + 1;
  actor.tell({ type: 'scrape', scheduledMs: dueMs - intervalMs });
  await scheduler.runFor(1.5 * intervalMs);
  assert.deepEqual(stamps, [dueMs, dueMs + intervalMs]);
});

test("the first scrape after a move reports samples that are too old, but no conflict with the former owner's", async () => {
  for (const hasFormerOwner of [true, false]) {
    const { scheduler, system } = testWorld();
    const batch = new WriteBatchBuilder().finish();
    const result = { batch, counts: {}, exposedSamples: 2, zeros: [] as number[] };
    const verdicts = Uint8Array.of(SampleVerdict.conflict, SampleVerdict.tooOld);
    const ingest = async () => ({ ...emptyOutcome(), verdicts });
    const deps = depsOf(async (timestampMs) => ({ ...result, timestampMs }) as unknown as ScrapeResult, {
      hasFormerOwner,
      ingest,
    });
    const reported: number[][] = [];
    deps.loop().noteRefused = ({ duplicates, outOfBounds }) => void reported.push([duplicates, outOfBounds]);
    system.spawn(targetProps(deps), 'target');
    await scheduler.runFor(2 * intervalMs);
    assert.deepEqual(reported, [
      [Number(!hasFormerOwner), 1],
      [1, 1],
    ]);
  }
});

test('a timer that fires early by the wall clock does not scrape the same slot twice', async () => {
  const deps = depsOf(() => new Promise(() => undefined));
  const kit = new BehaviorTestKit<TargetMessage>(targetProps(deps).create());
  const [first] = await kit.start();
  assert.ok(first?.effect === 'timerStarted' && first.message.type === 'scrape');
  const { scheduledMs } = first.message as Extract<TargetMessage, { type: 'scrape' }>;
  kit.clock.advance(scheduledMs - kit.clock.nowMs() - 1);
  const [next] = await kit.run(first.message);
  assert.ok(next?.effect === 'timerStarted');
  assert.deepEqual(next.message, { type: 'scrape', scheduledMs: scheduledMs + intervalMs });
  assert.equal(next.delayMs, intervalMs + 1);
});

test("a scrape that becomes due between the target's move and the start of the actor runs at once", async () => {
  const deps = depsOf(() => new Promise(() => undefined), { sinceMs: 900 });
  const kit = new BehaviorTestKit<TargetMessage>(targetProps(deps).create());
  kit.clock.advance(intervalMs);
  const [first] = await kit.start();
  assert.ok(first?.effect === 'timerStarted');
  assert.deepEqual([first.message, first.delayMs], [{ type: 'scrape', scheduledMs: 1_000 }, 0]);
});

test('after the wall clock is set back, the target is still scraped within an interval', async () => {
  const kit = new BehaviorTestKit<TargetMessage>(
    targetProps(depsOf(() => new Promise(() => undefined))).create(),
  );
  await kit.start();
  const [next] = await kit.run({ type: 'scrape', scheduledMs: kit.clock.nowMs() + 3_600_000 });
  assert.ok(next?.effect === 'timerStarted' && next.delayMs <= intervalMs);
});

test('a target that has moved is not scraped again after its actor fails', async () => {
  const { scheduler, system } = testWorld();
  let fail: (error: Error) => void = () => undefined;
  let scrapes = 0;
  const deps = depsOf(() => {
    scrapes++;
    return new Promise((_, reject) => {
      fail = reject;
    });
  });
  const actor = system.spawn(targetProps(deps), 'target');
  await scheduler.runFor(intervalMs);
  actor.tell({ type: 'retire' });
  await scheduler.runFor(10);
  fail(new TypeError('bug'));
  await scheduler.runFor(intervalMs * 3);
  assert.equal(scrapes, 1);
  assert.deepEqual(deps.stored, []);
  assert.deepEqual(system.paths, []);
});

test('an actor that fails scrapes again at its usual time', async () => {
  const { scheduler, system } = testWorld();
  const times: number[] = [];
  const deps = depsOf(async () => {
    times.push(scheduler.clock.nowMs() % intervalMs);
    throw new TypeError('bug');
  });
  system.spawn(targetProps(deps), 'target');
  await scheduler.runFor(intervalMs * 3);
  assert.deepEqual(times, [1_000, 1_000, 1_000]);
  await scheduler.runUntilSettled(system.shutdown(1_000));
  assert.equal(scheduler.clock.pending, 0);
});

test('a batch is released when it is stored, and not while an append may still read it', async () => {
  const batchOf = (name: string): WriteBatch => {
    const builder = new WriteBatchBuilder();
    builder.add(Labels.fromRecord({ __name__: name }), 1, 1);
    return builder.finish();
  };
  const batches = [batchOf('stored'), batchOf('held'), batchOf('later')];
  const pending: ((outcome: IngestOutcome) => void)[] = [];
  const { scheduler, system } = testWorld();
  let scrapes = 0;
  const counts = { scraped: 1, kept: 1, seriesAdded: 0, duplicates: 0, outOfBounds: 0 };
  const deps = depsOf(
    async () => ({ batch: batches[scrapes++], counts, exposedSamples: 1 }) as unknown as ScrapeResult,
    {
      ingest: () => new Promise((resolve) => pending.push(resolve)),
    },
  );
  system.spawn(targetProps(deps), 'target');
  await scheduler.runFor(intervalMs * 3);
  assert.deepEqual(deps.released, []);
  pending[0]?.(emptyOutcome());
  pending[1]?.({ ...emptyOutcome(), isHeld: true });
  await scheduler.runFor(0);
  assert.deepEqual(deps.released, [batches[0]]);
});

test('a scrape that is due during the previous one follows it at once', async () => {
  const { scheduler, system } = testWorld();
  const startsMs: number[] = [];
  const deps = depsOf(async (timestampMs) => {
    if (startsMs.push(timestampMs) === 1) await delay(scheduler.clock, 1.2 * intervalMs);
    return {
      batch: new WriteBatchBuilder().finish(),
      counts: {},
      exposedSamples: 0,
    } as unknown as ScrapeResult;
  });
  system.spawn(targetProps(deps), 'target');
  await scheduler.runFor(intervalMs * 3);
  assert.deepEqual(
    startsMs.map((ms) => (ms - (startsMs[0] as number)) / intervalMs),
    [0, 1.2, 2],
  );
});

test('a huge target has up to three scrapes waiting, which are stored in order', async () => {
  const batch = { refs: new Uint32Array(300_000) } as unknown as WriteBatch;
  const counts = { scraped: 1, kept: 1, seriesAdded: 0, duplicates: 0, outOfBounds: 0 };
  const pending: { resolve: (outcome: IngestOutcome) => void; reject: (error: Error) => void }[] = [];
  const { scheduler, system } = testWorld();
  let scrapes = 0;
  const deps = depsOf(
    async () => {
      scrapes++;
      return { batch, counts, exposedSamples: 1 } as unknown as ScrapeResult;
    },
    { ingest: () => new Promise((resolve, reject) => pending.push({ resolve, reject })) },
  );
  system.spawn(targetProps(deps), 'target');
  await scheduler.runFor(intervalMs * 6);
  assert.deepEqual([scrapes, pending.length], [4, 1]);
  pending[0]?.resolve(emptyOutcome());
  await scheduler.runFor(intervalMs * 2);
  assert.deepEqual([scrapes, pending.length], [5, 2]);
  pending[1]?.reject(new TypeError('bug'));
  await scheduler.runFor(intervalMs * 2);
  assert.deepEqual([scrapes, pending.length], [6, 3]);
});

test('only refused samples that the target exposed are counted, not injected zero samples', () => {
  const { outOfOrder, conflict, tooOld, tooFarInFuture, duplicate } = SampleVerdict;
  const verdicts = Uint8Array.of(
    outOfOrder,
    outOfOrder,
    conflict,
    tooOld,
    tooFarInFuture,
    duplicate,
    conflict,
  );
  const outcome = { verdicts, exemplarsOutOfOrder: 3 };
  const refused = refusedSamples({ exposedSamples: 6, zeros: [1] }, outcome);
  assert.deepEqual(refused, { outOfOrder: 1, duplicates: 1, outOfBounds: 2, exemplarsOutOfOrder: 3 });
});

test('a scrape without memory waits, is shown as skipped and not as down, and runs once there is room', async () => {
  const { scheduler, system } = testWorld();
  const memory = { bodies: { size: 1e7, bodyBytesMax: 1e7 }, use: { limitBytes: 1e8, usedBytes: 0 } };
  const admission = new ScrapeAdmission(scheduler.clock, undefined, memory);
  const { signal } = new AbortController();
  const other = await admission.ofJob('other').enter(6e6, signal);
  let requests = 0;
  const scrape = async () => {
    if (++requests === 1) throw new NoRoomError(6e6);
    return {
      batch: new WriteBatchBuilder().finish(),
      counts: {},
      health: 'up',
      lastError: '',
    } as ScrapeResult;
  };
  const deps = depsOf(scrape, { admission: admission.ofJob('job') });
  system.spawn(targetProps(deps), 'target');
  await scheduler.runFor(intervalMs * 3);
  const seen = () => [requests, deps.stored.length, deps.status.health, deps.status.lastError];
  assert.deepEqual(seen(), [1, 0, 'unknown', 'scrape skipped: the node is overloaded']);
  other.leave();
  await scheduler.runFor(1);
  assert.deepEqual(seen(), [2, 1, 'up', '']);
  assert.ok(!(admission.ofJob('other').enter(6e6, signal) instanceof Promise), 'the memory is free again');
});

test('a response that outgrows its memory is not requested again before the next interval', async () => {
  const { scheduler, system } = testWorld();
  const timesMs: number[] = [];
  const scrape = () => Promise.reject(new NoRoomError(1e6 * timesMs.push(scheduler.clock.nowMs())));
  system.spawn(targetProps(depsOf(scrape)), 'target');
  await scheduler.runFor(intervalMs * 3);
  assert.deepEqual(
    timesMs.map((ms) => ms - (timesMs[0] ?? 0)),
    [0, intervalMs, 2 * intervalMs],
  );
});

test('a target that hangs into its next interval keeps no alert firing', async () => {
  const { scheduler, system } = testWorld();
  const deps = depsOf(() => new Promise(() => undefined));
  system.spawn(targetProps(deps), 'target');
  await scheduler.runFor(intervalMs * 3);
  assert.deepEqual([deps.status.isScraping, deps.status.missing], [true, undefined]);
});

test('a target that has moved leaves the queue for new series', async () => {
  const { scheduler, system } = testWorld();
  const admission = new ScrapeAdmission(scheduler.clock).ofJob('job');
  await (await admission.enter(0, new AbortController().signal)).awaitCreation(undefined);
  let hasLeft = false;
  const scrape: ScrapeLoop['scrape'] = (_, signal, ticket) =>
    new Promise(() => ticket?.awaitCreation(signal).catch(() => (hasLeft = true)));
  const actor = system.spawn(targetProps(depsOf(scrape, { admission })), 'target');
  await scheduler.runFor(intervalMs);
  actor.tell({ type: 'retire' });
  await scheduler.runFor(2_000);
  assert.equal(hasLeft, false);
  await scheduler.runFor(2_000);
  assert.equal(hasLeft, true);
});
