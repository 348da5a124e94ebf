import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seededRandom } from '../../../lib/base/index.ts';
import { Labels, SymbolTable } from '../../../lib/model/index.ts';
import { HeadIndex } from './head_index.ts';
import { sortByLabels } from './label_sort.ts';

const names = ['A', '__name__', 'a', 'ab', 'b', 'job', '\u{1f600}', '\uffff'];
const values = ['1', '10', '2', 'x', '\u{1f600}', '\uffff'];

test('series are sorted as their label sets, whether they share many pairs or few', () => {
  const random = seededRandom(1);
  const cases = [
    { count: 0, ids: 1, extra: 0 },
    { count: 100, ids: 1, extra: 0 },
    { count: 3_000, ids: 1, extra: 0 },
    { count: 3_000, ids: 500, extra: 0 },
    { count: 3_000, ids: 1e6, extra: 0 },
    { count: 400, ids: 1, extra: 60 },
  ];
  for (const { count, ids, extra } of cases) {
    const index = new HeadIndex(new SymbolTable({ symbolsMax: 100_000, bytesMax: 1e8 }), 1, 1000);
    const slots = count === 0 ? [] : [index.create(0, Labels.fromRecord({}))];
    while (slots.length < count) {
      const record: Record<string, string> = { '0': 'all', id: `${random.below(ids)}` };
      for (const name of names)
        if (random.below(3) > 0) record[name] = values[random.below(values.length)] ?? '';
      for (let i = 0; i < extra; i++) record[`extra${i}`] = 'x';
      const labels = Labels.fromRecord(record);
      if (index.find(0, labels) < 0) slots.push(index.create(0, labels));
    }
    for (const some of [slots, slots.slice(1)]) {
      const expected = some.toSorted((a, b) => index.labels(a).compare(index.labels(b)));
      const lastMoved = [...expected.slice(1), ...expected.slice(0, 1)];
      for (const given of [some, expected, lastMoved])
        assert.deepEqual([...sortByLabels(index, [...given])], expected);
    }
  }
});
