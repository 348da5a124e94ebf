import assert from 'node:assert/strict';
import { mkdir, mkdtemp, rename, rm, symlink, unlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Registry } from '@prometheus-io/client';
import { stringify } from 'yaml';
import { seededRandom, silentLogger, systemClock } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { expandGlob, matchesWildcard } from './glob.ts';
import { parseGroupList } from './group_list.ts';
import { createDiscoveryMetrics, type DiscoveryMetrics } from './metrics.ts';
import { createDiscovery } from './registry.ts';
import type { TargetGroup } from './target_group.ts';
import { groupTargets } from './testing/running.ts';

const common = { log: silentLogger, random: seededRandom(1), version: '0' };

async function directoryFor(context: TestContext): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'torchring-file-sd-'));
  context.after(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

interface Running {
  /** Resolves with what is published once the published addresses are these. */
  until(addresses: string): Promise<readonly TargetGroup[]>;
  readonly metrics: DiscoveryMetrics;
  readonly clock: VirtualClock;
}

function run(context: TestContext, mechanism: 'file' | 'static', rest: object): Running {
  const clock = new VirtualClock(Date.now());
  const metrics = createDiscoveryMetrics(new Registry());
  const discovery = createDiscovery({ mechanism, ...rest }, { ...common, clock, metrics });
  assert.ok(discovery !== undefined);
  const stop = new AbortController();
  let latest: readonly TargetGroup[] | undefined;
  let check = (): void => undefined;
  const stopped = discovery.start((groups) => {
    latest = groups;
    check();
  }, stop.signal);
  context.after(async () => {
    stop.abort();
    await stopped;
  });
  const addresses = (): string =>
    (latest ?? [])
      .flatMap(groupTargets)
      .map((target) => target.get('__address__'))
      .join(' ');
  return {
    metrics,
    clock,
    until: (wanted) =>
      new Promise((resolve) => {
        check = () => {
          if (latest !== undefined && addresses() === wanted) resolve(latest);
        };
        check();
      }),
  };
}

test('a file that changes is read again at once; one that is gone takes its targets with it', async (context) => {
  const directory = await directoryFor(context);
  const path = join(directory, 'a.yml');
  await writeFile(path, '- targets: [one:1, two:2]\n  labels: {env: prod, number: 1.10}\n');
  const running = run(context, 'file', {
    files: [join(directory, '*.yml'), join(directory, '*.json')],
    refreshIntervalMs: 1,
  });
  const first = await running.until('one:1 two:2');
  assert.equal(first[0]?.source.replace(/:\d+$/, ''), path);
  assert.deepEqual(first.flatMap(groupTargets)[0]?.toRecord(), {
    __address__: 'one:1',
    __meta_filepath: path,
    env: 'prod',
    number: '1.10',
  });
  await writeFile(join(directory, 'new'), '[{"targets": ["three:3"]}]');
  await rename(join(directory, 'new'), join(directory, 'b.json'));
  await running.until('one:1 two:2 three:3');
  await unlink(path);
  await running.until('three:3');
});

test('a bad file keeps its last good targets and is counted', async (context) => {
  const directory = await directoryFor(context);
  const path = join(directory, 'a.json');
  await writeFile(path, '[{"targets": ["one:1"]}]');
  const running = run(context, 'file', { files: [join(directory, '*.json')], refreshIntervalMs: 1 });
  await running.until('one:1');
  await writeFile(path, '[{"targets": ["two:');
  await writeFile(join(directory, 'b.json'), '[{"targets": ["three:3"]}]');
  await running.until('one:1 three:3');
  const { values } = await running.metrics.fileReadErrors.get();
  assert.ok((values[0]?.value ?? 0) >= 1);
});

test('a YAML file that has become empty keeps its targets, until it says that there are none', async (context) => {
  const directory = await directoryFor(context);
  const path = join(directory, 'a.yml');
  await writeFile(path, '- targets: [one:1]');
  await writeFile(join(directory, 'b.yml'), '');
  const running = run(context, 'file', { files: [join(directory, '*.yml')], refreshIntervalMs: 1 });
  await running.until('one:1');
  assert.equal((await running.metrics.fileReadErrors.get()).values[0]?.value, 0);
  await writeFile(path, '');
  await writeFile(join(directory, 'b.yml'), '- targets: [two:2]');
  await running.until('one:1 two:2');
  await writeFile(path, '[]');
  await running.until('two:2');
});

test('without a file system event, the refresh interval finds the change', async (context) => {
  const directory = await directoryFor(context);
  const path = join(directory, 'later', 'a.json');
  // The directory doesn't exist yet, so nothing can be watched.
  const running = run(context, 'file', { files: [path], refreshIntervalMs: 1 });
  await running.until('');

  await mkdir(join(directory, 'later'));
  await writeFile(path, '[{"targets": ["one:1"]}]');
  running.clock.fireAll();
  await running.until('one:1');
});

test('a directory that was removed and made again is watched again', async (context) => {
  const directory = await directoryFor(context);
  const inner = join(directory, 'inner');
  const path = join(inner, 'a.json');
  await mkdir(inner);
  await writeFile(path, '[{"targets": ["one:1"]}]');
  const running = run(context, 'file', { files: [path], refreshIntervalMs: 1 });
  await running.until('one:1');
  await rm(inner, { recursive: true });
  await running.until('');
  await mkdir(inner);
  await writeFile(path, '[{"targets": ["two:2"]}]');
  let isFound = false;
  const found = running.until('two:2').then(() => {
    isFound = true;
  });
  // Whatever it is doing, in the end it waits.
  while (!isFound) {
    running.clock.fireAll();
    await new Promise((resolve) => setImmediate(resolve));
  }
  await found;
  await writeFile(path, '[{"targets": ["three:3"]}]');
  await running.until('three:3');
});

test('a mounted volume that changes by its hidden link is read again', async (context) => {
  const directory = await directoryFor(context);
  for (const [version, address] of [
    ['v1', 'one:1'],
    ['v2', 'two:2'],
  ] as const) {
    await mkdir(join(directory, version));
    await writeFile(join(directory, version, 'a.json'), `[{"targets": ["${address}"]}]`);
  }
  await symlink('v1', join(directory, '..data'));
  await symlink('..data/a.json', join(directory, 'a.json'));
  const running = run(context, 'file', { files: [join(directory, '*.json')], refreshIntervalMs: 1 });
  await running.until('one:1');
  await symlink('v2', join(directory, '..data_tmp'));
  await rename(join(directory, '..data_tmp'), join(directory, '..data'));
  await running.until('two:2');
});

test('static groups are published once, a target may override its group', async (context) => {
  const running = run(context, 'static', {
    groups: [
      { targets: ['a:1'], labels: { x: 'y' } },
      { targets: ['b:1'], labels: {} },
    ],
  });
  const groups = await running.until('a:1 b:1');
  assert.deepEqual(
    groups.map((group) => group.source),
    ['0', '1'],
  );
  assert.equal(groups.flatMap(groupTargets)[0]?.get('x'), 'y');
});

test('a mechanism that is not served is told apart', () => {
  const deps = { ...common, clock: systemClock, metrics: createDiscoveryMetrics(new Registry()) };
  assert.equal(createDiscovery({ mechanism: 'triton' }, deps), undefined);
});

test('a list of groups is decoded strictly', () => {
  const refusals: [string, RegExp][] = [
    ['{}', /a list of target groups was expected/],
    ['[null]', /target group 0: nil target group item found/],
    ['[1]', /target group 0: expected targets and labels/],
    ['[{"target": []}]', /unknown field "target"/],
    ['[{"targets": "a"}]', /targets: a list was expected/],
    ['[{"targets": [1]}]', /a target is not a string/],
    ['[{"labels": {"a": 1}}]', /label "a" is not a string/],
    ['[{"labels": {"": "x"}}]', /is not a valid label name/],
  ];
  for (const [text, reason] of refusals) assert.throws(() => parseGroupList(text, 'json'), reason, text);
  assert.deepEqual(parseGroupList('', 'yaml'), []);
  assert.deepEqual(parseGroupList('null', 'json'), []);
  assert.throws(() => parseGroupList('- targets: [a\n', 'yaml'));
  assert.throws(() => parseGroupList('', 'json'));
});

test('wildcards match whole names, element by element', async (context) => {
  assert.ok(matchesWildcard('abc.yml', '*.yml'));
  assert.ok(matchesWildcard('abc.yml', 'a?c*'));
  assert.ok(!matchesWildcard('abc.yml', '*.y'));
  assert.ok(!matchesWildcard('abc', 'abcd'));
  assert.ok(matchesWildcard('', '*'));
  assert.ok(!matchesWildcard('a'.repeat(250), `${'*a'.repeat(100)}b`));
  for (const [name, pattern] of [
    ['a-b.yml', '[a-c]-[^ac].yml'],
    ['*.yml', '\\*.[xyz]ml'],
    ['-', '[\\-]'],
  ] as const)
    assert.ok(matchesWildcard(name, pattern), pattern);
  assert.ok(!matchesWildcard('d-b.yml', '[a-c]-[^ac].yml'));
  for (const bad of ['[', '[]', '[a', '[-a]', '[a-]', 'a\\'])
    assert.throws(() => matchesWildcard('a', bad), /syntax error in pattern/, bad);
  const directory = await directoryFor(context);
  for (const name of ['b.yml', 'a.yml', 'c.txt']) await writeFile(join(directory, name), '');
  assert.deepEqual(await expandGlob(join(directory, '*.yml')), [
    join(directory, 'a.yml'),
    join(directory, 'b.yml'),
  ]);
  assert.deepEqual(await expandGlob(join(directory, 'none', '*.yml')), []);
  for (const part of ['p1', 'p2']) {
    await mkdir(join(directory, part));
    await writeFile(join(directory, part, 'x.yml'), '');
  }
  assert.deepEqual(await expandGlob(join(directory, 'p[12]', '?.yml')), [
    join(directory, 'p1', 'x.yml'),
    join(directory, 'p2', 'x.yml'),
  ]);
});

test('a list that is read in pieces has all its groups, and its errors have their true place', () => {
  for (const note of ['plain', '},{', 'a\n- b\n']) {
    const groups = Array.from({ length: 600 }, (_, i) => ({
      targets: [`host-${i}.example.org:9100`],
      labels: { note },
    }));
    const texts = {
      json: JSON.stringify(groups, undefined, note.length % 3),
      yaml: `---\n${stringify(groups)}`,
    };
    for (const syntax of ['json', 'yaml'] as const) {
      const read = parseGroupList(texts[syntax], syntax).map(({ targets, labels }) => ({
        targets: targets.map((one) => one.get('__address__')),
        labels: { ...labels },
      }));
      assert.deepEqual(read, groups);
    }
    assert.throws(
      () => parseGroupList(JSON.stringify([...groups, { target: [] }]), 'json'),
      /target group 600:/,
    );
  }
  const long = `- &first {targets: [a]}\n${'- targets: [host.example.org]\n'.repeat(600)}`;
  assert.equal(parseGroupList(`${long}- *first\n`, 'yaml').length, 602);
  assert.throws(() => parseGroupList(`${long}- target: []\n`, 'yaml'), /line 602,/);
});
