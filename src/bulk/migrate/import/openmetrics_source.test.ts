import assert from 'node:assert/strict';
import { createWriteStream, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { seededRandom } from '../../../lib/base/index.ts';
import { Labels } from '../../../lib/model/index.ts';
import { TextOutput } from '../export/text_output.ts';
import { addRaw, assertSameSamples } from '../testing/raw_samples.ts';
import { noProgress, readSource, temporaryDirectory, testScope } from '../testing/sources.ts';
import { openOpenMetrics } from './openmetrics_source.ts';

const one = '3ff0000000000000';
const two = '4000000000000000';

async function read(
  context: TestContext,
  content: string | Uint8Array,
  name = 'in.txt',
  scope = testScope(),
) {
  const path = join(temporaryDirectory(context), name);
  writeFileSync(path, content);
  return readSource(await openOpenMetrics(path, scope, noProgress));
}

test('samples may come in any order, and the first value of a timestamp stays', async (context) => {
  const text = 'a{x="1",y="2"} 2 90000\nb NaN 1.5\na{y="2",x="1"} 1 10\na{x="1",y="2"} 2 10\n# EOF';
  const expected = { 'a{x="1", y="2"}': [`10000 ${one}`, `90000000 ${two}`], b: ['1500 7ff8000000000001'] };
  assertSameSamples(await read(context, text), expected);
  assertSameSamples(await read(context, gzipSync(text), 'in.gz'), expected);
});

test('files saved on Windows are read', async (context) => {
  assertSameSamples(await read(context, '\ufeff# TYPE a gauge\r\na 1 10\r\n# EOF\r\n\r\n'), {
    a: [`10000 ${one}`],
  });
});

test('errors name the file and the line', async (context) => {
  const cases = [
    ['# TYPE a gauge\na 1 10\na 1\n# EOF\n', /in\.txt: line 3: expected a timestamp/],
    ['a 1 10\na{x="1" 1 11\n# EOF\n', /line 2: /],
    ['a{x="1",x="2"} 1 10\n# EOF\n', /line 1: label name "x" is not unique/],
    ['a 1 10\n# EOF\na 1 11\n', /line 2: unexpected data after # EOF/],
    ['a 1 10\n', /no "# EOF" after line 1.*nothing was imported/],
    ['', /no "# EOF"/],
  ] as const;
  for (const [text, message] of cases) await assert.rejects(read(context, text), message);
  await assert.rejects(read(context, 'a 1 10\n# EOF\n', 'in.gz'), /in\.gz: incorrect header check/);
});

test('types and line numbers carry over from one piece of a long file to the next', async (context) => {
  const padding = 'x'.repeat(2000);
  const lines = Array.from(
    { length: 1500 },
    (_, i) => `h_bucket{le="1",n="${i % 700}",p="${padding}"} 1 ${i}\n`,
  );
  const text = `# TYPE h histogram\n${lines.join('')}h_bucket{le="2"} 2 5\n`;
  assert.deepEqual((await read(context, `${text}# EOF\n`))['h_bucket{le="2.0"}'], [`5000 ${two}`]);
  await assert.rejects(read(context, `${text}bad\n# EOF\n`), /line 1503: /);
});

test('timestamps in milliseconds are reported as being in the future', async (context) => {
  const scope = testScope();
  assertSameSamples(await read(context, 'a 1 1767276000000\n# EOF\n', 'in.txt', scope), {});
  assert.equal(scope.findings.future, 1);
});

test('exported text is read back with the same labels, timestamps and bits', async (context) => {
  const random = seededRandom(3);
  const path = join(temporaryDirectory(context), 'out.txt');
  const stream = createWriteStream(path);
  const output = new TextOutput(stream);
  const expected = {};
  const texts = ['plain', 'a"b', 'back\\n', 'line\nfeed', 'ü.€', '# EOF', '{x="y"} 1', 'return\r\n'];
  for (const [i, text] of texts.entries()) {
    const words = Uint32Array.from({ length: 200 }, (_, at) =>
      random.below(at % 2 === 0 ? 2 ** 32 : 0x7ff0_0000),
    );
    const values = new Float64Array(words.buffer);
    values.set([-0, Infinity, -Infinity, 1e21, -1e-7]);
    const timestamps = values.map((_, at) => 1_000_000 * (i + 1) + 1009 * at);
    const series = { labels: Labels.fromRecord({ __name__: text, [text]: text }), timestamps, values };
    addRaw(expected, series);
    await output.add(series);
  }
  assert.deepEqual(await output.finish(), []);
  stream.close();
  assertSameSamples(readSource(await openOpenMetrics(path, testScope(), noProgress)), expected);
});
