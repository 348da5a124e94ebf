import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseGroupList } from './group_list.ts';
import { yamlGroupSteps } from './yaml_groups.ts';

const addresses = Array.from({ length: 1_050 }, (_, i) => `machine-${i}.datacenter.example.org:9100`);
const lines = (prefix: string, end = '\n') => addresses.map((address) => prefix + address + end).join('');
const read = (text: string) =>
  parseGroupList(text, 'yaml').map(({ targets, labels }) => [
    targets.map((one) => one.get('__address__')),
    labels,
  ]);

test('one long group is read in steps, in each style', () => {
  for (const list of [
    `\n${lines('  - ')}`,
    `\r\n${lines("    - '", "' # a, b\r\n")}`,
    ` ${JSON.stringify(addresses)}\n`,
    ` [\n${lines('    ', ',\n')}   ]\n`,
  ]) {
    const text = `- targets:${list}  labels: {zone: a}\n`;
    assert.deepEqual(read(text), [[addresses, { zone: 'a' }]]);
    assert.equal([...yamlGroupSteps(text)].length, 55, 'five runs and fifty single targets');
  }
});

test('text that resembles a long list stays text, and a mistake keeps its line', () => {
  assert.deepEqual(read(`- labels:\n    a: |\n${lines('      - ')}`), [[[], { a: lines('- ') }]]);
  assert.deepEqual(read(`- targets: ["${addresses}"]`), [[[`${addresses}`], {}]]);
  assert.throws(() => read(`- targets:\n${lines('  - ')}  lables: {}`), /line 1052,/);
});
