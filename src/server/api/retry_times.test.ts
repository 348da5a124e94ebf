import assert from 'node:assert/strict';
import { test } from 'node:test';
import fastify from 'fastify';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { sendWriteResponse } from './prometheus/remote_write_route.ts';
import { spreadRetries } from './retry_times.ts';

test('refused senders return ten in a second, within 30 s, and delay neither small writes nor those after a failover', async (context) => {
  const [app, clock] = [fastify(), new VirtualClock()];
  context.after(() => app.close());
  spreadRetries(app, clock);
  const refusal = { status: 503, samplesWritten: 0, histogramsWritten: 0, exemplarsWritten: 0 } as const;
  app.post('/overloaded', (_, reply) => sendWriteResponse(reply, { ...refusal, isOverloaded: true }, 204));
  app.post('/failover', (_, reply) => sendWriteResponse(reply, refusal, 204));
  const url = await app.listen({ port: 0, host: '127.0.0.1' });
  const seconds = async (bytes: number, path = '/overloaded') =>
    Number((await fetch(url + path, { method: 'POST', body: 'x'.repeat(bytes) })).headers.get('retry-after'));
  const told = [];
  while (told.length < 300) told.push(await seconds(10_000));
  assert.deepEqual([told[0], told[15], told[105], told[299]], [2, 3, 12, 30]);
  assert.deepEqual([await seconds(100), await seconds(10_000, '/failover')], [2, 2]);
  clock.advance(30_000);
  assert.equal(await seconds(10_000), 2);
});
