import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../lib/base/index.ts';
import { ExpositionTemplate } from './exposition/template.ts';
import type { ScrapeResult } from './loop.ts';
import { batchLines, clientOf, dropMetric, loopOver, scrapeConfig } from './testing/fixtures.ts';

const random = seededRandom(7);
const pick = <T>(list: readonly T[]): T => list[random.below(list.length)] as T;
const values = [
  '0',
  '-0',
  '1',
  '-17.25',
  '1e9',
  '+Inf',
  'NaN',
  '0.1234567890123456789',
  '123456789012345678',
];

const first = [
  '# HELP a About a.',
  '# TYPE a gauge',
  'a V',
  'a{x="1"} V',
  'a{x="1",y="a long value that others have, too"} V',
  'a{x="2",y="a long value that others have, too"} V',
  '# a comment',
  'dropped{x="2"} V',
  '# TYPE ab gauge',
  'ab{x="2",y="a long value that others have, too",z="é"} V',
  'b V',
];

/** Another exposition, mostly with the same lines. */
function changed(lines: readonly string[]): string[] {
  const at = random.below(lines.length);
  const line = lines[at] as string;
  return pick([
    () => lines.toSpliced(at, 1),
    () => lines.toSpliced(at, 0, `new_${random.below(5)}{x="${random.below(3)}"} V`),
    () => lines.toSpliced(at, 1, `${line} 5000`),
    () => lines.toSpliced(at, 1, line.replace(' V', '  V')),
    () => lines.toSpliced(at, 1, `${line}x`),
    () => lines.toSpliced(at, 0, line),
    () => lines.toSpliced(at, 0, ''),
    () => [...lines].reverse(),
    () => [...first],
  ])();
}

const exposed = ({ batch, exposedSamples }: ScrapeResult): string[] =>
  batchLines(batch).slice(0, exposedSamples);
const seriesOf = (line: string): string => line.replace(/ \S+ @\d+$/, '');

test('a repeated exposition gives the same samples as a fresh parse, and ended series get a marker', async () => {
  const config = scrapeConfig({ metricRelabelConfigs: [dropMetric('dropped')] });
  let body = '';
  const client = {
    ...clientOf([]),
    get: () => Promise.resolve({ contentType: 'text/plain', body: new TextEncoder().encode(body) }),
  };
  let loop = await loopOver('h:1', config, { client });
  let lines = [...first];
  let before: string[] = [];
  for (let round = 1; round < 2_000; round++) {
    // A target that changes again and again would soon be read as a new one each time.
    if (round % 50 === 0) {
      loop = await loopOver('h:1', config, { client });
      before = [];
    }
    if (random.below(6) === 0) lines = changed(lines);
    body = `${lines.map((line) => line.replace(/V/, () => pick(values))).join('\n')}\n`;
    const result = await loop.scrape(round * 1000);
    const expected = await (await loopOver('h:1', config, { client })).scrape(round * 1000);
    const shown = `round ${round}:\n${body}`;
    assert.equal(result.lastError, expected.lastError, shown);
    assert.equal(result.counts.scraped, expected.counts.scraped, shown);
    assert.equal(result.counts.kept, expected.counts.kept, shown);
    assert.deepEqual(exposed(result), exposed(expected), shown);
    const series = exposed(result)
      .filter((line) => line.endsWith(`@${round * 1000}`))
      .map(seriesOf);
    const stale = batchLines(result.batch).filter((line) => line.includes(' stale '));
    const ended = before.filter((one) => !series.includes(one));
    assert.deepEqual(stale.map(seriesOf).sort(), [...new Set(ended)].sort(), shown);
    before = series;
    loop.release(result.batch);
  }
});

test('a template is built only once there is memory for the copies of the exposition', async (t) => {
  const built = t.mock.method(ExpositionTemplate, 'of');
  const body = `a{sql="${'x'.repeat(1_000)}"} 1\n`;
  let freeBytes = 2 * body.length;
  const memory = {
    mayGrow: () => true,
    mayCache: (bytes: number) => bytes <= freeBytes,
    isStored: () => true,
  };
  const loop = await loopOver('h:1', scrapeConfig(), { client: clientOf(Array(12).fill(body)), memory });
  const templatesAfter = async (firstMs: number) => {
    for (let i = 0; i < 6; i++) assert.equal((await loop.scrape(firstMs + i)).counts.kept, 1);
    return built.mock.callCount();
  };
  assert.equal(await templatesAfter(1), 0);
  freeBytes = 10 * body.length;
  assert.equal(await templatesAfter(7), 1);
});
