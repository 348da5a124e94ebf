import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { silentLogger } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/runtime/testing/index.ts';
import { encodeSelect, openResponse } from '../distributed/index.ts';
import { Engine, type Storage } from '../promql/index.ts';
import { Executions } from './executions.ts';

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
