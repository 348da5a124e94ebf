import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atOnce } from '../../lib/base/index.ts';
import { jsonList, parseJsonList } from './json_list.ts';

test('a list in lines is plain JSON, and plain JSON is a list of one line', () => {
  for (const length of [0, 1, 200]) {
    const items = Array.from({ length }, (_, i) => ({ text: `${i},\né]`.repeat(100) }));
    const lines = atOnce(jsonList(items, JSON.stringify, () => undefined, ',\n'));
    assert.equal(lines.includes(0x0a), length > 1);
    assert.deepEqual(JSON.parse(new TextDecoder().decode(lines)), items);
    for (const bytes of [lines, Buffer.from(JSON.stringify(items))])
      assert.deepEqual([...parseJsonList(bytes)], items);
  }
});
