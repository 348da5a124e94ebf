import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { BlockWriter } from '../../../formats/prometheus_files/index.ts';
import { isStaleNaN, Labels, setStaleNaN } from '../../../lib/model/index.ts';
import { metaOf } from '../testing/directories.ts';
import { noProgress, temporaryDirectory, testScope } from '../testing/sources.ts';
import { openPrometheus } from './prometheus_source.ts';
import { groupCount } from './source.ts';

const midnight = Date.UTC(2026, 0, 2) / 1000;
let created = 0;

/** Seconds from midnight, and values. */
type Points = [number, number | 'stale'][];
type Series = [Points, Record<string, string>?];

function scrapes(from: number, to: number, value = (second: number) => 10_000 + second) {
  const samples: Points = [];
  for (let second = from; second <= to; second += 15) samples.push([second, value(second)]);
  return samples;
}

function writeBlock(directory: string, external: object, ...series: Series[]) {
  const writer = new BlockWriter(directory, ++created);
  for (const [samples, labels = {}] of series) {
    const values = Float64Array.from(samples, ([, value]) => (value === 'stale' ? 0 : value));
    for (const [at, [, value]] of samples.entries()) if (value === 'stale') setStaleNaN(values, at);
    const timestamps = Float64Array.from(samples, ([second]) => (midnight + second) * 1000);
    writer.add({ labels: Labels.fromRecord({ __name__: 'x', ...labels }), timestamps, values });
  }
  const block = writer.finish();
  writeFileSync(join(block, 'meta.json'), JSON.stringify({ ...metaOf(block), thanos: { labels: external } }));
  return block;
}

function imported(directory: string, selection = {}) {
  const scope = testScope(selection);
  const source = openPrometheus(directory, scope, noProgress);
  const series: Record<string, Points> = {};
  for (const part of source.parts.toReversed()) {
    for (let group = 0; group < groupCount; group++) {
      for (const { labels, timestamps, values } of part.read(group)) {
        assert.equal(scope.groupOf(labels), group);
        const points = series[String(labels)] ?? [];
        series[String(labels)] = points;
        for (const [at, timeMs] of timestamps.entries())
          points.push([timeMs / 1000 - midnight, isStaleNaN(values, at) ? 'stale' : Number(values[at])]);
      }
    }
  }
  source.close();
  return { series, warnings: [...scope.findings.warnings].join('\n') };
}

function merged(context: TestContext, a: Points, b: Points) {
  const directory = temporaryDirectory(context);
  writeBlock(directory, { replica: 'b' }, [b]);
  writeBlock(directory, { replica: 'a' }, [a]);
  const { series, warnings } = imported(directory, { replicaLabels: ['replica'] });
  assert.equal(warnings, '');
  assert.deepEqual(Object.keys(series), ['x']);
  return series['x'] ?? [];
}

const falls = (samples: Points) =>
  samples.filter(([, value], at) => Number(value) < Number(samples[at - 1]?.[1])).map(([second]) => second);

test('each block has its own external labels, which can be selected, and internal ones are dropped', (context) => {
  const directory = temporaryDirectory(context);
  const [eu, us] = [scrapes(0, 300), scrapes(5, 305, (second) => second)];
  writeBlock(directory, { cluster: 'eu', __org_id__: 'a', __compactor_shard_id__: '1_of_2' }, [
    eu,
    { cluster: 'own' },
  ]);
  writeBlock(directory, { cluster: 'us' }, [us]);
  assert.deepEqual(imported(directory), {
    series: { 'x{cluster="eu"}': eu, 'x{cluster="us"}': us },
    warnings: '',
  });
  assert.deepEqual(
    imported(directory, { selectors: ['{cluster="us"}'], labels: [['cluster', 'west']] }).series,
    { 'x{cluster="west"}': us },
  );
});

test('blocks marked for deletion are skipped with a warning', (context) => {
  const directory = temporaryDirectory(context);
  writeBlock(directory, {}, [scrapes(0, 30)]);
  writeFileSync(join(writeBlock(directory, {}, [scrapes(45, 90)]), 'deletion-mark.json'), '{}');
  mkdirSync(join(directory, 'markers'));
  const name = basename(writeBlock(directory, {}, [scrapes(105, 150)]));
  writeFileSync(join(directory, 'markers', `${name}-deletion-mark.json`), '{}');
  const { series, warnings } = imported(directory);
  assert.deepEqual(series, { x: scrapes(0, 30) });
  assert.match(warnings, /Skipping 2 blocks marked for deletion/);
});

test('one shard of a split compaction does not replace its parent', (context) => {
  const directory = temporaryDirectory(context);
  const parent = writeBlock(directory, {}, [scrapes(0, 30), { a: '1' }], [scrapes(0, 30), { a: '2' }]);
  const shard = writeBlock(directory, { __compactor_shard_id__: '1_of_2' }, [scrapes(0, 30), { a: '1' }]);
  writeFileSync(
    join(shard, 'meta.json'),
    JSON.stringify({ ...metaOf(shard), compaction: { parents: [metaOf(parent)] } }),
  );
  assert.deepEqual(imported(directory).series, { 'x{a="1"}': scrapes(0, 30), 'x{a="2"}': scrapes(0, 30) });
});

test('replicas stay apart unless their label is named, and both mistakes get a warning', (context) => {
  const directory = temporaryDirectory(context);
  writeBlock(directory, { replica: 'a' }, [scrapes(0, 30)]);
  writeBlock(directory, { replica: 'b' }, [scrapes(5, 35)]);
  const { series, warnings } = imported(directory, { replicaLabels: ['replcia'] });
  assert.equal(Object.keys(series).length, 2);
  assert.match(warnings, /import with --replica-label=replica/);
  assert.match(warnings, /no effect: no series in a block has replcia/);
});

test('the second replica only fills the gaps of the first', (context) => {
  const gauge = (second: number) => second % 7;
  const a: Points = [...scrapes(60, 300, gauge), [315, 'stale'], ...scrapes(600, 900, gauge)];
  const b: Points = [...scrapes(10, 1000, gauge), [1015, 'stale']];
  assert.deepEqual(merged(context, a, b), [
    ...scrapes(10, 40, gauge),
    ...scrapes(60, 300, gauge),
    ...scrapes(310, 580, gauge),
    ...scrapes(600, 900, gauge),
    ...scrapes(910, 1000, gauge),
    [1015, 'stale'],
  ]);
});

test('a series that ended in both replicas stays ended', (context) => {
  const a: Points = [...scrapes(0, 300), [315, 'stale'], ...scrapes(900, 960)];
  assert.deepEqual(merged(context, a, [...scrapes(5, 305), [320, 'stale'], ...scrapes(905, 965)]), a);
});

for (const offset of [-100, -20, 20, 100]) {
  test(`a counter never falls where replicas that differ by ${offset} meet, also at midnight`, (context) => {
    const b = scrapes(-2990, 3000, (second) => 10_000 + second + offset);
    for (const a of [
      scrapes(-3000, -15),
      scrapes(0, 3000),
      [...scrapes(-3000, -600), ...scrapes(600, 3000)],
    ]) {
      const samples = merged(context, a, b);
      assert.deepEqual(falls(samples), []);
      assert.ok(samples.length >= 390 && samples.length <= 402, String(samples.length));
    }
  });
}

test('a real reset in a gap is kept, once', (context) => {
  const counter = (second: number) => (second < 400 ? 10_000 + second : second - 400);
  const a = [...scrapes(0, 300, counter), ...scrapes(600, 900, counter)];
  assert.deepEqual(falls(merged(context, a, scrapes(10, 900, counter))), [400]);
});

test('replicas are merged when their label is part of the series', (context) => {
  const directory = temporaryDirectory(context);
  const series = (pod: string, samples: Points) => ['1', '2'].map((zone): Series => [samples, { pod, zone }]);
  writeBlock(directory, { receiver: '0' }, ...series('a', scrapes(0, 60)), ...series('b', scrapes(10, 100)));
  writeBlock(directory, { receiver: '1' }, ...series('a', scrapes(0, 60)));
  const samples = [...scrapes(0, 60), ...scrapes(70, 100)];
  assert.deepEqual(imported(directory, { replicaLabels: ['pod', 'receiver'] }).series, {
    'x{zone="1"}': samples,
    'x{zone="2"}': samples,
  });
});
