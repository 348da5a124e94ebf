import assert from 'node:assert/strict';
import test from 'node:test';
import { stringify } from 'yaml';
import { limitInputs, seededRandom, shuffle, systemClock } from '../../lib/base/index.ts';
import { cpuMs } from '../../lib/base/testing/measure.ts';
import { BadTargetsError } from './errors.ts';
import { type GroupList, parseGroupList, readGroupList } from './group_list.ts';

test('a key that is given twice is refused at its line', () => {
  for (const [text, line] of [
    ['- targets: [a]\n  labels: {x: 1}\n  targets: [b]\n', 3],
    ['- targets: [a]\n  labels:\n    x: 1\n    y: 1\n    "x": 2\n', 5],
  ] as const) {
    assert.throws(
      () => parseGroupList(text, 'yaml'),
      (error) =>
        error instanceof BadTargetsError && new RegExp(`^line ${line}, column \\d+: key`).test(error.message),
    );
  }
});

test('a long list is read in pieces, and not as a whole to find its mistake if that would not fit', (context) => {
  limitInputs(20e6);
  context.after(() => limitInputs(Infinity));
  const list = (count: number) => Array.from({ length: count }, (_, i) => `- targets: [host${i}]\n`).join('');
  assert.equal(parseGroupList(list(4_000), 'yaml').length, 4_000);
  assert.throws(
    () => parseGroupList(`- target: []\n${list(4_000)}`, 'yaml'),
    /a mistake .* than 20000000 bytes/,
  );
  assert.throws(() => parseGroupList(`- targets: [${'a,'.repeat(170_000)}]`, 'yaml'), /than 20000000 bytes/);
});

test('a broken text and one that nests without end are refused', () => {
  const aliases = `- &a [x]\n${Array.from({ length: 9 }, (_, i) => `- &${'b'.repeat(i + 1)} [${`*${i === 0 ? 'a' : 'b'.repeat(i)}, `.repeat(9)}]`).join('\n')}`;
  for (const text of ['- targets: [a', '- '.repeat(100_000), '['.repeat(100_000), aliases]) {
    assert.throws(() => parseGroupList(text, 'yaml'), BadTargetsError);
  }
});

test('the time for many labels grows with their number, not its square', () => {
  const labels = Array.from({ length: 50_000 }, (_, i) => `    k${i}: v`).join('\n');
  const startMs = cpuMs();
  const [group] = parseGroupList(`- targets: [a]\n  labels:\n${labels}\n`, 'yaml');
  assert.equal(Object.keys(group?.labels ?? {}).length, 50_000);
  // With a comparison of every two it was half a minute.
  assert.ok(cpuMs() - startMs < 5_000);
});

test('merge keys, nulls and a trailing document marker mean what they mean in prometheus.yml', () => {
  const text =
    '- labels: &shared {v: 1.10}\n- targets: [a]\n  labels: {<<: *shared, x: null, y: "null"}\n---\n';
  assert.deepEqual(parseGroupList(text, 'yaml')[1]?.labels, { v: '1.10', x: '', y: 'null' });
});

const layouts = [
  ['json', (list: object) => JSON.stringify(list)],
  ['json', (list: object) => JSON.stringify(list, undefined, 2).replaceAll('\n', '\r\n')],
  ['yaml', (list: object) => `# generated\n---\n${stringify(list)}`],
  ['yaml', (list: object) => stringify(list).replace(/^/gm, '  ').replaceAll('\n', '\r\n')],
] as const;

test('only new groups are parsed, however the others have moved, and the result is that of a first reading', async () => {
  const random = seededRandom(1);
  const notes = ['plain', '},{', '[{"a":1},{"targets":2}]', 'a\n- b\n', 'ü'];
  let count = 0;
  const pod = () => ({ targets: [`pod-${count++}:80`], labels: { note: notes[random.below(notes.length)] } });
  for (const [syntax, format] of layouts) {
    let pods = Array.from({ length: 40 }, pod);
    const read = (last?: GroupList) =>
      readGroupList(format(pods), { source: 'f', label: 'l', syntax, last }, systemClock);
    let last = await read();
    for (let round = 0; round < 5; round++) {
      pods = shuffle([...pods.slice(random.below(4)), pod(), pod()], random);
      const list = await read(last);
      assert.deepEqual(list.groups, (await read()).groups);
      assert.deepEqual(
        list.groups.map(({ targets, labels }) => ({
          targets: targets.map((one) => one.get('__address__')),
          labels: { note: labels.get('note') },
        })),
        pods,
      );
      // The text of the first and of the last group includes what surrounds the list.
      assert.ok(list.groups.filter((group) => !last.groups.includes(group)).length <= 2 + 4);
      assert.equal(await read(list), list);
      last = list;
    }
  }
});
