import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Registry } from '@prometheus-io/client';
import * as fc from 'fast-check';
import { singleEntry } from '../../src/cluster/index.ts';
import { loopOver, scrapeConfig } from '../../src/collect/scrape/testing/fixtures.ts';
import { Pace, seededRandom, silentLogger, systemClock } from '../../src/lib/base/index.ts';
import { Labels, type WriteBatch } from '../../src/lib/model/index.ts';
import { ActorSystem } from '../../src/lib/runtime/index.ts';
import { type BatchPart, noVerdict } from '../../src/storage/ingest/batch_split.ts';
import { emptyOutcome } from '../../src/storage/ingest/ingest_outcome.ts';
import { BatchCutter, ingestParts } from '../../src/storage/ingest/long_batch.ts';
import { Router } from '../../src/storage/ingest/router.ts';
import { Replication } from '../../src/storage/replication/index.ts';
import { ClusterView, HostedShards } from '../../src/storage/shards/index.ts';
import { engineNamed } from '../../src/storage/tsdb/index.ts';

const labelsOf = (i: number): Labels => Labels.fromRecord({ __name__: 'm', i: String(i) });

/** Samples whose values count up; `known`: the store has references already. */
function batchOf(series: readonly Labels[], refs: readonly number[], known: boolean): WriteBatch {
  return {
    series,
    storeRefs: new Int32Array(series.length).fill(known ? 7 : -1),
    refs: Uint32Array.from(refs),
    timestamps: Float64Array.from(refs, (_, i) => i),
    values: Float64Array.from(refs, (_, i) => i),
  };
}

const linesOf = ({ series, refs, timestamps, values }: WriteBatch): string[] =>
  Array.from(refs, (ref, i) => `${series.at(ref)} @${timestamps[i]} ${values[i]}`);

test('the pieces together are the batch, and each exemplar comes with or behind its series', async () => {
  const seriesCount = 20_000;
  const series = Array.from({ length: seriesCount }, (_, i) => labelsOf(i));
  const runs = fc.array(fc.tuple(fc.nat(seriesCount - 1), fc.integer({ min: 1, max: 9_000 })), {
    minLength: 1,
    maxLength: 6,
  });
  await fc.assert(
    fc.property(runs, fc.array(fc.nat(seriesCount - 1)), fc.boolean(), (picks, exemplarRefs, known) => {
      const refs = picks.flatMap(([first, length]) =>
        Array.from({ length: Math.min(length, seriesCount - first) }, (_, i) => first + i),
      );
      const exemplars = exemplarRefs.map((ref, i) => ({
        ref,
        labels: Labels.empty,
        value: i,
        timestampMs: i,
      }));
      const batch = { ...batchOf(series, refs, known), exemplars };
      const pieces = [...new BatchCutter().pieces(batch)];
      assert.deepEqual(
        pieces.flatMap((piece) => linesOf(piece.batch)),
        linesOf(batch),
      );
      const told = pieces.flatMap((piece) =>
        (piece.batch.exemplars ?? []).map(({ ref, value }) => `${value} ${piece.batch.series.at(ref)}`),
      );
      assert.deepEqual(told.sort(), exemplars.map(({ ref, value }) => `${value} ${series[ref]}`).sort());
    }),
    { numRuns: 12 },
  );
});

test('what the store notes reaches the batch, and the next one is cut into the same series', () => {
  const count = 40_000;
  const series = Array.from({ length: count }, (_, i) => labelsOf(i));
  const refs = series.map((_, i) => i);
  const batch = batchOf(series, refs, false);
  const cutter = new BatchCutter();
  let next = 0;
  for (const { batch: piece } of cutter.pieces(batch)) {
    assert.ok(piece.refs.length <= 4096);
    piece.storeRefs?.forEach((_, i, storeRefs) => {
      storeRefs[i] = next++;
    });
  }
  assert.deepEqual([...(batch.storeRefs ?? [])], refs);
  const second = [...cutter.pieces(batch)].map((piece) => piece.batch.series);
  assert.ok(second.length < 4, 'known series cost less');
  assert.deepEqual(
    [...cutter.pieces(batch)].map((piece) => piece.batch.series),
    second,
  );
});

const newPace = (): Pace => new Pace(systemClock, new AbortController().signal, true);

test('parts are stored whole and a few at a time, and none begins after an owner was out of reach', async () => {
  const refs = Array.from({ length: 8000 }, (_, i) => i);
  const batch = batchOf(refs.map(labelsOf), refs, true);
  const parts = Array.from({ length: 20 }, (_, shard) => ({ shard, batch }));
  let [running, runningMax] = [0, 0];
  const shards: number[] = [];
  const ingest = async ({ shard, batch: piece }: BatchPart): Promise<ReturnType<typeof emptyOutcome>> => {
    shards.push(shard);
    runningMax = Math.max(runningMax, ++running);
    await nextTurn();
    running--;
    return { ...emptyOutcome(), [shard === 7 ? 'unavailable' : 'appended']: piece.refs.length };
  };
  const outcomes = await ingestParts(parts, new BatchCutter(), ingest, newPace());
  assert.ok(runningMax > 1 && runningMax <= 6, String(runningMax));
  assert.deepEqual(shards, refs.slice(0, 12));
  assert.deepEqual(
    outcomes.map(({ appended, unavailable }) => [appended, unavailable]),
    parts.map(({ shard }) => (shard === 7 || shard >= 12 ? [0, 8000] : [8000, 0])),
  );
});

test('when an owner is out of reach what is left of the batch is not tried', async () => {
  const series = Array.from({ length: 10_000 }, (_, i) => labelsOf(i));
  const batch = batchOf(
    series,
    series.map((_, i) => i),
    false,
  );
  let asked = 0;
  const ingest = async ({ batch: piece }: BatchPart): Promise<ReturnType<typeof emptyOutcome>> => {
    const { length } = piece.refs;
    if (asked++ === 0) return { ...emptyOutcome(), appended: length };
    const verdicts = new Uint8Array(length).fill(noVerdict);
    return { ...emptyOutcome(), unavailable: length, unavailableReason: 'gone', verdicts };
  };
  const [outcome = assert.fail()] = await ingestParts(
    [{ shard: 0, batch }],
    new BatchCutter(),
    ingest,
    newPace(),
  );
  assert.equal(asked, 2);
  assert.deepEqual([outcome.appended, outcome.unavailable], [4096, 10_000 - 4096]);
  assert.equal(outcome.verdicts?.indexOf(noVerdict), 4096);
  assert.equal(outcome.verdicts?.lastIndexOf(0), 4095);
});

/** The longest that this thread was at work between two turns of its event loop, in CPU time: others use the machine, too. */
class LongestTurn {
  ms = 0;
  #lastMs = cpuMs();
  readonly #timer = setInterval(() => {
    const nowMs = cpuMs();
    this.ms = Math.max(this.ms, nowMs - this.#lastMs);
    this.#lastMs = nowMs;
  }, 1);

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }
}

function cpuMs(): number {
  const { user, system } = process.threadCpuUsage();
  return (user + system) / 1000;
}

test('a huge target is stored whole and lets others in meanwhile', { timeout: 120_000 }, async (context) => {
  const seriesCount = 200_000;
  const body = Buffer.from(
    Array.from({ length: seriesCount }, (_, i) => `m${i >> 10}{path="/${i % 1024}",code="200"} ${i}\n`).join(
      '',
    ),
  );
  const server = createServer((_, response) => response.end(body)).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const dataPath = await mkdtemp(join(tmpdir(), 'torchring-huge-'));
  const registry = new Registry();
  const clock = systemClock;
  const system = new ActorSystem({ clock, random: seededRandom(1), log: silentLogger, name: 'w' });
  const storage = { retentionMs: 86_400_000, retentionBytes: 0, outOfOrderWindowMs: 0, exemplarsMax: 0 };
  const layout = { shards: 8, stores: 1, workers: 1 };
  const hosted = await HostedShards.open(
    { dataPath, layout, workerIndex: 0, storage, fsync: 'os', openEngine: engineNamed('level') },
    { clock, log: silentLogger, registry },
  );
  context.after(async () => {
    server.close();
    await system.shutdown(5_000);
    await hosted.close();
    await rm(dataPath, { recursive: true, force: true });
  });
  const view = new ClusterView('a', layout.shards, clock);
  const shards = Array.from({ length: layout.shards }, () => singleEntry('a', 1));
  view.update({ self: 'a', table: { version: 1, shards }, live: ['a'] });
  const alone = { control: undefined as never, peers: undefined as never, moves: undefined as never };
  const replication = new Replication(view, hosted, {
    spareBytes: () => Infinity,
    ...alone,
    onAhead: () => undefined,
    onHandedOff: () => undefined,
    system,
    clock,
    random: seededRandom(1),
    log: silentLogger,
    registry,
  });
  context.after(() => replication.stop());
  const router = new Router(view, hosted, undefined as never, clock, async () => ({
    series: [],
    isIncomplete: false,
  }));
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const config = scrapeConfig({ fallbackScrapeProtocol: 'PrometheusText0.0.4' });
  await using loop = await loopOver(address, config);
  for (const round of ['new', 'known']) {
    using longest = new LongestTurn();
    const { batch, lastError } = await loop.scrape(clock.nowMs());
    assert.equal(lastError, '');
    const outcome = await router.ingest(batch);
    loop.release(batch);
    assert.equal(outcome.appended, seriesCount + 5, round);
    assert.equal(outcome.verdicts, undefined);
    // Aimed at are 50 ms. The collector and a cold start come on top; in one piece it takes a second.
    assert.ok(longest.ms < 400, `${round} series held the thread for ${longest.ms} ms`);
    context.diagnostic(`${round}: ${longest.ms} ms`);
  }
});
