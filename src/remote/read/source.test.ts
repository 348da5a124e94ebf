import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { frames, remoteReadConfig, SampledResponse } from '../../formats/remote/index.ts';
import { atOnce, Registry, seededRandom, systemClock } from '../../lib/base/index.ts';
import { decodeYaml } from '../../lib/config/index.ts';
import { Labels, staleNaNBits } from '../../lib/model/index.ts';
import { printColumns } from '../../storage/tsdb/testing/fixtures.ts';
import { ReadMetrics } from './metrics.ts';
import { Source } from './source.ts';

const values = Float64Array.from({ length: 300 }, (_, i) => i / 3);
new BigUint64Array(values.buffer)[7] = staleNaNBits;
const series = ['a', 'b'].map((name) => ({
  labels: Labels.fromRecord({ __name__: name }),
  timestamps: values.map((_, i) => i * 1000),
  values,
}));
const externalLabels = { site: 'x' };
const result = new SampledResponse({ externalLabels, samplesMax: 0 }, () => undefined);
atOnce(result.add(series));
result.endQuery();
const responses = {
  'application/x-protobuf': atOnce(result.finish()),
  'application/x-streamed-protobuf; proto=prometheus.ChunkedReadResponse': Buffer.concat([
    ...frames(series, 0, { externalLabels, frameBytesMax: 1 << 20 }),
  ]),
};

/** Returns a function that selects from a source which responds with the given body. */
async function startSource(context: TestContext, contentType: string, fields: object = {}) {
  let body: Uint8Array = new Uint8Array();
  const server = createServer((_, response) => response.setHeader('content-type', contentType).end(body));
  context.after(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const config = decodeYaml(JSON.stringify({ url, ...fields }), remoteReadConfig, { file: 'test.yml' }).value;
  const metrics = new ReadMetrics(new Registry(), systemClock);
  const source = new Source(config, externalLabels, { clock: systemClock, version: '1', metrics });
  context.after(() => source.retire());
  return (response: Uint8Array, toMs = 1e9) => {
    body = response;
    return source.select({ matchers: [], fromMs: 0, toMs }, new AbortController().signal);
  };
}

for (const [contentType, body] of Object.entries(responses)) {
  test(`${contentType} is read bit for bit within the range, and damage gives an error or valid series`, async (context) => {
    const select = await startSource(context, contentType);
    assert.deepEqual(printColumns(await select(body)), printColumns(series));
    assert.equal((await select(body, 9_000))[0]?.timestamps.length, 10);
    await assert.rejects(select(body.subarray(0, -1)));
    const random = seededRandom(1);
    for (let round = 0; round < 30; round++) {
      const damaged = Uint8Array.from(body);
      damaged[random.below(body.length)] = random.below(256);
      for (const { timestamps } of await select(damaged).catch(() => []))
        assert.ok(timestamps.every((timeMs, i) => timeMs > (timestamps[i - 1] ?? -1)));
    }
  });
}

test('chunked_read_limit and the content type are checked', async (context) => {
  const [contentType, body] = Object.entries(responses)[1] ?? assert.fail();
  await assert.rejects(
    (await startSource(context, contentType, { chunked_read_limit: 10 }))(body),
    /chunked_read_limit/,
  );
  await assert.rejects(
    (await startSource(context, 'text/html'))(body),
    /unsupported content type: text\/html/,
  );
});
