/**
 * A small attack on a node: whatever comes, it answers with a status that blames the client or the moment, errors of the
 * API are its JSON, and the node lives on. TORCHRING_FUZZ_SEED and TORCHRING_FUZZ_REQUESTS for more, or
 * `npm test -- fuzz-http`.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { reportFigure } from '../../../../src/lib/base/testing/measure.ts';
import { attack } from './attack.ts';

const seed = Number(process.env['TORCHRING_FUZZ_SEED'] ?? '20261');
const requestsMax = Number(process.env['TORCHRING_FUZZ_REQUESTS'] ?? '500');
const scrapesMin = 10;

test('no request, body or target brings a node down or gets a malformed error', {
  timeout: 600_000,
  skip: process.platform === 'linux' ? false : 'SKIPPED: memory is read from /proc',
}, async (context) => {
  const outcome = await attack(context, { seed, requestsMax, minutesMax: 5, requestsPerStream: 500 });
  assert.deepEqual(outcome.bad, [], `${outcome.requests} requests with seed ${seed}`);
  reportFigure('peak under malformed requests', outcome.residentBytes.peak / 1e6);
  assert.ok(outcome.scrapes >= scrapesMin, `${outcome.scrapes} scrapes of hostile targets`);
  context.diagnostic(JSON.stringify(outcome));
});
