import assert from 'node:assert/strict';
import { test } from 'node:test';
import fastify from 'fastify';
import { sendResponse } from './respond.ts';

test('PromQL annotations are cut after ten, a warning about missing data never', async (context) => {
  const texts = (kind: string, length: number): string[] =>
    Array.from({ length }, (_, n) => `PromQL ${kind}: ${n}`);
  const incomplete = 'incomplete answer: node a is down';
  const response = {
    data: Buffer.from('1'),
    warnings: [...texts('warning', 11), incomplete],
    infos: texts('info', 12),
  };
  const server = fastify().get('/', (_, reply) => sendResponse(reply, response));
  context.after(() => server.close());
  const { warnings, infos } = (await server.inject('/')).json();
  assert.deepEqual(warnings, [...texts('warning', 10), incomplete, '1 more warning annotations omitted']);
  assert.deepEqual(infos, [...texts('info', 10), '2 more info annotations omitted']);
});
