import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { silentLogger } from '../../lib/base/index.ts';
import { Labels, Matcher, WriteBatchBuilder } from '../../lib/model/index.ts';
import { fakeNodeMemory } from '../../lib/promql/testing/node_memory.ts';
import { VirtualClock } from '../../lib/runtime/testing/index.ts';
import {
  dayMs,
  HistoryStore,
  importSeries,
  originMs,
  sampledSeries,
} from '../../storage/tsdb/testing/history_store.ts';
import { encodePartialRequest, encodeSelect, openResponse, withAssumedRules } from '../distributed/index.ts';
import { Engine, type Storage } from '../promql/index.ts';
import { Executions } from './executions.ts';
import { viewOf } from './testing/view_of.ts';

test('a read that reaches its deadline times the query out, instead of leaving a gap', async () => {
  const clock = new VirtualClock();
  const engine = new Engine({ limits: { samplesMax: 10, timeoutMs: 300, lookbackMs: 10 }, clock });
  const slow: Storage = {
    select: (_, signal) => once(signal, 'abort').then(() => Promise.reject(signal.reason)),
  };
  const open = () => slow as never;
  const view = { table: { version: 1 }, isAt: () => true, checkFresh: () => {} } as never;
  const executions = new Executions({ engine, clock, log: silentLogger, open, view });
  const payload = encodeSelect({ tableVersion: 1, deadlineMs: 300 }, { matchers: [], fromMs: 0, toMs: 1 }, 0);
  const request = { kind: 'select', shards: [0], payload, deadlineMs: 300 };
  const running = executions.run(request, new AbortController().signal);
  clock.advance(300);
  const response = await running;
  assert.throws(() => openResponse(response), {
    errorType: 'timeout',
    message: 'query timed out in expression evaluation',
  });
});

test('the encoded response is reserved before it is made, and until it has been sent', async (t) => {
  const clock = new VirtualClock();
  let roomBytes = Number.POSITIVE_INFINITY;
  const memory = fakeNodeMemory((bytes) => memory.heldBytes + bytes < roomBytes);
  const engine = new Engine({ limits: { samplesMax: 10, timeoutMs: 300, lookbackMs: 10 }, clock, memory });
  const column = Float64Array.from({ length: 300_000 }, (_, i) => i);
  const series = [{ labels: Labels.empty, timestamps: column, values: column }];
  const open = () => ({ select: async () => series }) as never;
  const view = { table: { version: 1 }, isAt: () => true, checkFresh: () => {} } as never;
  const executions = new Executions({ engine, clock, log: silentLogger, open, view });
  const payload = encodeSelect({ tableVersion: 1, deadlineMs: 300 }, { matchers: [], fromMs: 0, toMs: 1 }, 0);
  const request = { kind: 'select', shards: [0], payload, deadlineMs: 300 };

  const callbacks: (() => void)[] = [];
  const response = await executions.run(request, t.signal, (callback) => callbacks.push(callback));
  assert.ok(memory.heldBytes > 2 * column.byteLength + response.length, `${memory.heldBytes}`);
  callbacks[0]?.();
  assert.deepEqual([memory.heldBytes, memory.pendingBytes, response.length], [0, 0, 0]);

  // There is room for the samples, but not for their encoding.
  roomBytes = 2 * column.byteLength + 3e6;
  const refused = await executions.run(request, t.signal);
  assert.throws(() => openResponse(refused), /close to its memory limit/);
  assert.deepEqual([memory.heldBytes, memory.pendingBytes], [0, 0]);
});

test('a node that is one table behind waits for it before it checks the placement of series', async (t) => {
  const { store, directory } = await HistoryStore.open(originMs);
  t.after(() => directory.close());
  const builder = new WriteBatchBuilder();
  builder.add(Labels.fromRecord({ __name__: 'm', job: 'checked' }), originMs, 1);
  await store.append(builder.finish(), { epoch: 1, nowMs: originMs });
  const clock = new VirtualClock();
  const engine = new Engine({ limits: { samplesMax: 10, timeoutMs: 300, lookbackMs: 10 }, clock });
  const matchers = [Matcher.oneOf('job', new Set(['checked']))];
  const select = encodeSelect(
    { tableVersion: 2, deadlineMs: 300 },
    { matchers, fromMs: 0, toMs: originMs },
    0,
  );
  const payload = withAssumedRules(select, [{ job: 'checked', labels: [] }]);
  const read = async (nextVersion: number) => {
    const table = { version: 1, shards: [{}] };
    const until = async (isMet: () => boolean) => {
      table.version = nextVersion;
      return isMet();
    };
    const view = { table, until, hasQuorum: true, isAt: () => true, checkFresh: () => {} } as never;
    const open = () => viewOf([store], clock);
    const executions = new Executions({ engine, clock, log: silentLogger, open, view });
    const request = { kind: 'select', shards: [0], splits: 1, payload, deadlineMs: 300 };
    return Buffer.from(openResponse(await executions.run(request, t.signal)).payload).toString();
  };
  assert.match(await read(2).catch(String), /checked/);
  await assert.rejects(read(1), /table/);
});

test('a fragment is not evaluated where neither the head nor a block in its reach has a series for it', async (t) => {
  const nowMs = originMs + 2 * dayMs;
  const { store, directory } = await HistoryStore.open(nowMs);
  t.after(() => directory.close());
  await importSeries(store, [
    sampledSeries({ __name__: 'old' }, originMs, originMs + 3_600_000, 60_000, () => 1),
  ]);
  const builder = new WriteBatchBuilder();
  builder.add(Labels.fromRecord({ __name__: 'm', job: 'here' }), nowMs, 1);
  await store.append(builder.finish(), { epoch: 1, nowMs });
  const clock = new VirtualClock();
  const limits = { samplesMax: 1e6, timeoutMs: 300, lookbackMs: 300_000 };
  const isEvaluated = async (expr: string) => {
    const view = {
      table: { version: 1 },
      isAt: () => true,
      checkFresh: () => {},
    } as never;
    const deps = { engine: new Engine({ limits, clock }), clock, log: silentLogger, view };
    const executions = new Executions({ ...deps, open: () => viewOf([store], clock) });
    const fragment = {
      expr,
      startMs: nowMs,
      endMs: nowMs,
      stepMs: 1,
      subqueryStepMs: 60_000,
      countsSteps: false,
      ...limits,
    };
    const payload = encodePartialRequest({ tableVersion: 1, deadlineMs: 300 }, fragment);
    const response = await executions.run(
      { kind: 'partial', shards: [0], payload, deadlineMs: 300 },
      t.signal,
    );
    return openResponse(response).payload.length > 0;
  };
  for (const expr of ['sum(m{job="there"})', 'sum(rate(old[1h]))'])
    assert.equal(await isEvaluated(expr), false, expr);
  for (const expr of [
    'sum(m)',
    'sum(none or m)',
    'sum(rate(old[2d]))',
    'sum(old offset 47h)',
    `sum(old @ ${originMs / 1000})`,
  ])
    assert.equal(await isEvaluated(expr), true, expr);
});
