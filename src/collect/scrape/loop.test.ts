import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Clock, systemClock } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { type Labels, setStaleNaN } from '../../lib/model/index.ts';
import { ScrapeAdmission } from './admission.ts';
import type { ScrapeConfig } from './config_types.ts';
import { ScrapeError } from './errors.ts';
import type { HttpResponse } from './http_client.ts';
import type { ScrapeLoop, ScrapeResult } from './loop.ts';
import { batchLines, clientOf, dropMetric, loopOver, scrapeConfig } from './testing/fixtures.ts';

const loopOf = (
  responses: (string | Uint8Array | Error)[],
  changes: Partial<ScrapeConfig> = {},
  contentType?: string,
): Promise<ScrapeLoop> =>
  loopOver('h:1', scrapeConfig(changes), { client: clientOf(responses, contentType) });

/** The samples without report series and without the target's labels. */
const samples = (result: ScrapeResult): string[] =>
  batchLines(result.batch)
    .filter((line) => !/^(up|scrape_)/.test(line))
    .map((line) => line.replace(/instance="h:1", job="test"(, )?/, '').replace('{}', ''));

type Report = Partial<
  Record<'up' | 'samples_scraped' | 'samples_post_metric_relabeling' | 'series_added', number>
>;

const report = (result: ScrapeResult): Report =>
  Object.fromEntries(
    batchLines(result.batch)
      .map((line) => /^(up|scrape_\w+)\{instance="h:1", job="test"\} (\S+)/.exec(line))
      .filter((match) => match !== null)
      .map((match) => [String(match[1]).replace('scrape_', ''), Number(match[2])]),
  );

test('a good scrape carries samples and the report, stamped with the scheduled time', async () => {
  const loop = await loopOf(['a 1\nb{x="y"} 2\n', 'a 3\nb{x="y"} 4\n']);
  const first = await loop.scrape(1000);
  assert.deepEqual(batchLines(first.batch).slice(0, 2), [
    'a{instance="h:1", job="test"} 1 @1000',
    'b{instance="h:1", job="test", x="y"} 2 @1000',
  ]);
  assert.equal(first.health, 'up');
  assert.deepEqual(
    { ...report(first), duration_seconds: 0 },
    { up: 1, duration_seconds: 0, samples_scraped: 2, samples_post_metric_relabeling: 2, series_added: 2 },
  );
  const second = await loop.scrape(2000);
  assert.equal(report(second).series_added, 0);
  assert.equal(second.batch.series, first.batch.series);
});

test('a vanished series gets one marker and counts as added when it is back', async () => {
  const loop = await loopOf(['a 1\nb 1\n', 'a 1\n', 'a 1\n', 'a 1\nb 1\n']);
  await loop.scrape(1000);
  assert.deepEqual(samples(await loop.scrape(2000)), ['a 1 @2000', 'b stale @2000']);
  assert.deepEqual(samples(await loop.scrape(3000)), ['a 1 @3000']);
  assert.equal(report(await loop.scrape(4000)).series_added, 1);
});

test('the marker has the bits that Prometheus gives it', async () => {
  const loop = await loopOf(['a NaN\n', new ScrapeError('request', 'down')]);
  const first = await loop.scrape(1000);
  const second = await loop.scrape(2000);
  const bits = (values: Float64Array): bigint | undefined => new BigUint64Array(values.slice().buffer)[0];
  assert.equal(bits(first.batch.values), 0x7ff8_0000_0000_0001n);
  const marker = new Float64Array(1);
  setStaleNaN(marker, 0);
  assert.equal(bits(second.batch.values), bits(marker));
});

test('a failed scrape keeps nothing, marks everything that the last good one held, and up is 0', async () => {
  const failures: [string | Error, RegExp][] = [
    ['a 2\nc 1\nbroken{\n', /^expected label name, got "\\n" \("INVALID"\) while parsing: "broken{\\n"$/],
    [new ScrapeError('timeout', 'context deadline exceeded'), /deadline/],
  ];
  for (const [response, reason] of failures) {
    const loop = await loopOf(['a 1\nb 1\n', response, 'a 1\nb 1\n']);
    await loop.scrape(1000);
    const failed = await loop.scrape(2000);
    assert.deepEqual(samples(failed), ['a stale @2000', 'b stale @2000']);
    assert.equal(failed.health, 'down');
    assert.match(failed.lastError, reason);
    assert.equal(report(failed).up, 0);
    assert.deepEqual(samples(await loop.scrape(3000)), ['a 1 @3000', 'b 1 @3000']);
  }
});

test('an empty body is a good scrape of nothing', async () => {
  const loop = await loopOf(['a 1\n', ''], {}, 'text/plain');
  await loop.scrape(1000);
  const empty = await loop.scrape(2000);
  assert.deepEqual(samples(empty), ['a stale @2000']);
  assert.equal(report(empty).up, 1);
});

test('explicit timestamps are honored, go without markers, and can be ignored or tracked', async () => {
  const bodies = ['a 1 500\n', 'b 1\n'];
  const honored = await loopOf(bodies);
  assert.deepEqual(samples(await honored.scrape(1000)), ['a 1 @500']);
  assert.deepEqual(samples(await honored.scrape(2000)), ['b 1 @2000']);
  const tracked = await loopOf(bodies, { trackTimestampsStaleness: true });
  await tracked.scrape(1000);
  assert.deepEqual(samples(await tracked.scrape(2000)), ['b 1 @2000', 'a stale @2000']);
  const ignored = await loopOf(bodies, { honorTimestamps: false });
  assert.deepEqual(samples(await ignored.scrape(1000)), ['a 1 @1000']);
});

test('a sample more than ten minutes ahead is dropped and counted', async () => {
  const loop = await loopOf([`a 1 ${Date.now() + 700_000}\nb 1\n`]);
  const result = await loop.scrape(1000);
  assert.deepEqual(samples(result), ['b 1 @1000']);
  assert.equal(result.counts.outOfBounds, 1);
});

test('an OpenMetrics time that is no number of milliseconds costs the target that sample alone', async () => {
  for (const seconds of ['-1e300', '1e300', '-9007199254741']) {
    const loop = await loopOf(
      [`a 1 ${seconds}\nb 1\n# EOF\n`],
      {},
      'application/openmetrics-text; version=1.0.0',
    );
    const result = await loop.scrape(1000);
    assert.deepEqual(samples(result), ['b 1 @1000'], seconds);
    assert.equal(result.counts.outOfBounds, 1, seconds);
  }
});

test('a series repeated in one exposition counts, its first sample stays', async () => {
  const loop = await loopOf(['a 1\na 2\nb{x="1",y="2"} 1\nb{y="2",x="1"} 1\n']);
  const result = await loop.scrape(1000);
  assert.equal(result.counts.duplicates, 1);
  assert.equal(report(result).samples_post_metric_relabeling, 4);
  assert.equal(result.batch.series.length, 2 + 5, 'two spellings of a series are one entry of the batch');
});

test('another spelling of a series is not its end', async () => {
  const loop = await loopOf(['b{x="1",y="2"} 1\n', 'b{y="2",x="1"} 1\n']);
  await loop.scrape(1000);
  assert.equal(samples(await loop.scrape(2000)).length, 1);
});

test('honor_labels decides collisions with target labels', async () => {
  const body = 'a{job="mine",exported_job="older",instance=""} 1\n';
  const renamed = (await (await loopOf([body])).scrape(1)).batch.series.at(0) as Labels;
  assert.deepEqual(renamed.toRecord(), {
    __name__: 'a',
    exported_exported_job: 'mine',
    exported_job: 'older',
    instance: 'h:1',
    job: 'test',
  });
  const honored = (await (await loopOf([body], { honorLabels: true })).scrape(1)).batch.series.at(
    0,
  ) as Labels;
  assert.deepEqual(honored.toRecord(), { __name__: 'a', exported_job: 'older', job: 'mine' });
});

test('metric relabeling drops before limits count, limits fail the whole scrape', async () => {
  const drop = dropMetric('a');
  const body = 'a 1\nb 1\nc 1\n';
  const within = await (await loopOf([body], { metricRelabelConfigs: [drop], sampleLimit: 2 })).scrape(1);
  assert.equal(within.health, 'up');
  assert.equal(report(within).samples_post_metric_relabeling, 2);
  const over = await (await loopOf([body], { sampleLimit: 2 })).scrape(1);
  assert.equal(over.lastError, 'sample limit exceeded');
  assert.deepEqual(samples(over), []);
  assert.equal(report(over).samples_scraped, 3);
  assert.equal(report(over).series_added, 2, 'what comes after the limit does not count');
  const limits: [Partial<ScrapeConfig>, RegExp][] = [
    [{ labelLimit: 2 }, /^label_limit exceeded \(metric: a, number of labels: 3, limit: 2\)/],
    [{ labelNameLengthLimit: 7 }, /^label_name_length_limit exceeded/],
    [{ labelValueLengthLimit: 2 }, /^label_value_length_limit exceeded/],
  ];
  for (const [limit, reason] of limits) {
    assert.match((await (await loopOf([body], limit)).scrape(1)).lastError, reason);
  }
});

test('a repeated label name, or a name that the job does not allow, fails the scrape', async () => {
  assert.match((await (await loopOf(['a{x="1",x="2"} 1\n'])).scrape(1)).lastError, /not unique/);
  const legacy = await loopOf(['c 1\n{"a.b"} 1\nd 1\n'], { metricNameValidationScheme: 'legacy' });
  const ended = await legacy.scrape(1);
  assert.match(ended.lastError, /invalid metric name or label names/);
  assert.equal(report(ended).samples_scraped, 2, 'the sample that ended the scrape counts');
});

test('without a valid Content-Type only a fallback protocol helps', async () => {
  for (const [type, reason] of [
    ['', /blank Content-Type/],
    ['text/html', /unsupported Content-Type/],
    ['nonsense', /unsupported Content-Type/],
    ['/x', /^cannot parse Content-Type "\/x" .*\nmime: no media type$/],
    [
      'application/vnd.google.protobuf',
      /^clientpb: insufficient length of buffer, expected at least 98 bytes, got 4/,
    ],
  ] as const) {
    assert.match((await (await loopOf(['a 1\n'], {}, type)).scrape(1)).lastError, reason);
    if (type.startsWith('application/')) continue;
    const fallback = await loopOf(['a 1\n'], { fallbackScrapeProtocol: 'PrometheusText0.0.4' }, type);
    assert.equal((await fallback.scrape(1)).health, 'up');
  }
  const openMetrics = await loopOf(
    ['a 1\n'],
    {},
    'application/openmetrics-text; version=1.0.0; charset=utf-8',
  );
  assert.match((await openMetrics.scrape(1)).lastError, /# EOF/);
});

test('new series are reported, unless they have exposed timestamps', async () => {
  const names: string[] = [];
  const loop = await loopOver('h:1', scrapeConfig(), {
    client: clientOf(['a 1\nt 1 900\n', 'a 1\nb 1\n']),
    onNewSeries: (labels) => names.push(labels.get('__name__')),
  });
  await loop.scrape(1000);
  await loop.scrape(2000);
  assert.deepEqual(names, ['a', 'b']);
});

test('what is well written in one format is judged anew in another, as the same series', async () => {
  const body = 'a{x="1", y="2"} 1\nb 1\n';
  const responses = [
    { body, contentType: 'text/plain' },
    { body: `${body}# EOF\n`, contentType: 'application/openmetrics-text' },
    { body: 'b 1\n# EOF\n', contentType: 'application/openmetrics-text' },
    { body, contentType: 'text/plain' },
  ];
  const get = async (): Promise<HttpResponse> => {
    const response = responses.shift();
    assert.ok(response);
    return { contentType: response.contentType, body: new TextEncoder().encode(response.body) };
  };
  const loop = await loopOver('h:1', scrapeConfig(), { client: { ...clientOf([]), get } });
  const added: (number | undefined)[] = [];
  const errors: string[] = [];
  while (responses.length > 0) {
    const result = await loop.scrape(1000 * (4 - responses.length));
    added.push(report(result).series_added);
    errors.push(result.lastError);
  }
  assert.match(String(errors.splice(1, 1)), /^expected label name, got " " \("INVALID"\)/);
  assert.deepEqual(errors, ['', '', '']);
  assert.deepEqual(added, [2, 0, 0, 1]);
});

test('metadata is kept and forgotten only long after its last mention', async () => {
  const loop = await loopOf([
    '# HELP a Line\\none\n# TYPE a counter\na 1\n',
    ...new Array<string>(12).fill('a 1\n'),
  ]);
  await loop.scrape(1);
  assert.deepEqual(loop.metadata.list(), [{ family: 'a', type: 'counter', help: 'Line\none', unit: '' }]);
  for (let i = 0; i < 9; i++) await loop.scrape(2 + i);
  assert.equal(loop.metadata.list()[0]?.type, 'counter');
  for (let i = 0; i < 3; i++) await loop.scrape(20 + i);
  assert.equal(loop.metadata.size, 0);
});

test('what metadata says last holds, in whatever order and however often the lines come', async () => {
  const head = (kind: string, text: string, family = 'a'): string => `# ${kind} ${family} ${text}\n`;
  const one = head('HELP', 'One') + head('TYPE', 'counter');
  const two = head('HELP', 'Two') + head('TYPE', 'gauge');
  const other = head('TYPE', 'histogram', 'b');
  const bodies = [one, two, one, other + one, one + other, two + other + one, one];
  const loop = await loopOf(bodies.map((body) => `${body}a 1\n`));
  const told: string[] = [];
  for (let i = 0; i < bodies.length; i++) {
    const { lastError } = await loop.scrape(i + 1);
    const { type = '', help = '' } = loop.metadata.list()[0] ?? {};
    told.push(`${lastError}${type} ${help}`);
  }
  const ofOne = 'counter One';
  assert.deepEqual(told, [ofOne, 'gauge Two', ofOne, ofOne, ofOne, ofOne, ofOne]);
  assert.equal(loop.metadata.list()[1]?.type, 'histogram');
});

test('texts that change with every scrape are not all kept', async () => {
  const bodies = Array.from({ length: 300 }, (_, i) => `# HELP a Scrape ${i}.\n# TYPE a gauge\na 1\n`);
  const loop = await loopOf(bodies);
  for (let i = 0; i < bodies.length; i++) await loop.scrape(i + 1);
  assert.deepEqual(loop.metadata.list(), [{ family: 'a', type: 'gauge', help: 'Scrape 299.', unit: '' }]);
  // One family may keep 106 lines, and each has about 20 bytes.
  assert.ok(loop.metadata.bytes < 110 * 20);
});

test('a target whose series change all the time does not grow the cache', async () => {
  const body = (round: number): string =>
    Array.from({ length: 500 }, (_, i) => `a{round="${round}",i="${i}"} 1\n`).join('');
  const rounds = 12;
  const loop = await loopOf([
    ...Array.from({ length: rounds }, (_, round) => body(round)),
    ...Array.from({ length: rounds }, (_, round) => `${body(100 + round)}broken`),
    body(0),
  ]);
  for (let round = 0; round < rounds; round++) {
    const result = await loop.scrape(round);
    assert.equal(result.batch.refs.length, 500 + 5 + (round === 0 ? 0 : 500));
  }
  for (let round = 0; round < rounds; round++) assert.equal((await loop.scrape(100 + round)).health, 'down');
  assert.ok(loop.cachedSpellings <= 2500, String(loop.cachedSpellings));
  assert.deepEqual((await loop.scrape(1000)).counts, {
    scraped: 500,
    kept: 500,
    seriesAdded: 500,
    duplicates: 0,
    outOfBounds: 0,
  });
});

test('first responses that arrive together are parsed two at a time, and later ones at once', async () => {
  const body = Array.from({ length: 4500 }, (_, i) => `a{i="${i}"} 1\n`).join('');
  const loops = await Promise.all(
    Array.from({ length: 6 }, () => loopOver('h:1', scrapeConfig(), { client: clientOf([body, body]) })),
  );
  const job = new ScrapeAdmission(systemClock).ofJob('job');
  const { signal } = new AbortController();
  const mostInOneTurn = async (timestampMs: number): Promise<number> => {
    const tickets = await Promise.all(loops.map(() => job.enter(0, signal)));
    for (const ticket of tickets) ticket.leave();
    const turns: number[] = [];
    let turn = 0;
    for (const [i, loop] of loops.entries())
      void loop.scrape(timestampMs, signal, tickets[i]).then(() => turns.push(turn));
    for (; turns.length < loops.length; turn++) await new Promise((resolve) => setImmediate(resolve));
    return turns.filter((one) => one === turns[0]).length;
  };
  assert.deepEqual([await mostInOneTurn(1000), await mostInOneTurn(2000)], [2, 6]);
});

test('a large exposition yields to the event loop, and can be cancelled between its pieces', async () => {
  const small = 'a 1\nb 1\n';
  const large = `${small}${'c{x="y"} 1 5\n'.repeat(300_000)}`;
  const pauses: (() => void)[] = [];
  let nowMs = 0;
  const clock: Clock = {
    ...systemClock,
    monotonicMs: () => (nowMs += 50),
    after: (delayMs, run) => {
      if (delayMs === 0) pauses.push(run);
      return { cancel: () => undefined };
    },
    soon: undefined,
  };
  const client = clientOf([small, large, large]);
  const loop = await loopOver('h:1', scrapeConfig(), { client, clock });
  const goOn = async (): Promise<void> => {
    while (pauses.length === 0) await new Promise((resolve) => setImmediate(resolve));
    pauses.shift()?.();
  };
  await loop.scrape(1000);
  let isDone = false;
  let pieces = 0;
  const whole = loop.scrape(2000).finally(() => (isDone = true));
  while (!isDone) {
    await new Promise((resolve) => setImmediate(resolve));
    pieces += pauses.length;
    pauses.shift()?.();
  }
  assert.ok(pieces > large.length / 2 ** 15, `${pieces} pieces`);
  assert.equal(report(await whole).samples_scraped, 300_002);
  const callOff = new AbortController();
  const cut = loop.scrape(3000, callOff.signal);
  await goOn();
  callOff.abort(new Error('gone'));
  await Promise.all([assert.rejects(cut, /gone/), goOn()]);
});

test('without memory for new series the known ones are stored, and the new ones follow when there is room', async () => {
  for (const convertClassicHistogramsToNhcb of [false, true]) {
    let hasRoom = true;
    const client = clientOf(['a 1\n', ...Array(5).fill('b 2\na 1\nc 3\n')]);
    const loop = await loopOver('h:1', scrapeConfig({ convertClassicHistogramsToNhcb }), {
      client,
      memory: { mayGrow: () => hasRoom, mayCache: () => true, isStored: () => false },
    });
    await loop.scrape(1);
    hasRoom = false;
    for (const timeMs of [2, 3, 4, 5]) {
      const result = await loop.scrape(timeMs);
      assert.deepEqual(
        [samples(result), result.health, result.growth],
        [[`a 1 @${timeMs}`], 'up', { bytes: 0, refused: 2, metric: 'b' }],
      );
    }
    assert.equal(loop.cachedSpellings, 1);
    hasRoom = true;
    assert.deepEqual(samples(await loop.scrape(6)), ['b 2 @6', 'a 1 @6', 'c 3 @6']);
  }
});

test('stored series get their samples after a shard move, even without memory for their cache', async () => {
  for (const convertClassicHistogramsToNhcb of [false, true]) {
    let hasRoom = false;
    const loop = await loopOver('h:1', scrapeConfig({ convertClassicHistogramsToNhcb }), {
      client: clientOf(Array(8).fill('a 1\nnew 2\nc 3\n')),
      memory: {
        mayGrow: () => false,
        mayCache: () => hasRoom,
        isStored: (labels) => labels.get('__name__') !== 'new',
      },
    });
    for (let timeMs = 1; timeMs <= 8; timeMs++) {
      hasRoom = timeMs > 4;
      const result = await loop.scrape(timeMs);
      assert.deepEqual(
        [samples(result), result.growth?.refused, loop.cachedSpellings],
        [[`a 1 @${timeMs}`, `c 3 @${timeMs}`], 1, hasRoom ? 2 : 0],
      );
    }
  }
});

test('series that there is no memory for still count towards sample_limit', async () => {
  const client = clientOf(['a 1\nb 2\nc 3\n']);
  const memory = { mayGrow: () => false, mayCache: () => false, isStored: () => false };
  const loop = await loopOver('h:1', scrapeConfig({ sampleLimit: 2 }), { client, memory });
  assert.equal((await loop.scrape(1)).lastError, 'sample limit exceeded');
});

test("a job's scrapes create many series one at a time, while known series and other jobs pass", async () => {
  const clock = new VirtualClock();
  let delays = 0;
  const admission = new ScrapeAdmission(clock, {
    entered: () => {},
    refused: () => {},
    delayed: () => delays++,
  });
  const body = Array.from({ length: 12_000 }, (_, id) => `m{id="${id}"} 1\n`).join('');
  const { signal } = new AbortController();
  const scrape = async (job: string, loop: ScrapeLoop, timeMs = 1) => {
    const ticket = await admission.ofJob(job).enter(0, signal);
    assert.equal((await loop.scrape(timeMs, signal, ticket)).counts.kept, 12_000);
    return ticket;
  };
  let placement = 1;
  const known = await loopOver('h:1', scrapeConfig(), {
    client: clientOf([body, body, body]),
    placement: () => placement,
  });
  const unstored = await scrape('grown', known);
  let isDone = false;
  const finish = (ticket: { leave(): void }) => {
    isDone = true;
    ticket.leave();
  };
  const waiting = [scrape('grown', await loopOf([body])).then(finish)];
  await scrape('grown', known, 2);
  placement++;
  waiting.push(scrape('grown', known, 3).then(finish));
  await scrape('other', await loopOf([body]));
  clock.advance(1_000);
  assert.deepEqual([isDone, delays], [false, 1]);
  unstored.leave();
  await Promise.all(waiting);
});
