import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Logger } from '../../lib/base/index.ts';
import { Exposition } from './exposition.ts';
import { parseTextFormat } from './node/text_format.ts';

test('a type conflict is logged with the files of the dropped series', () => {
  const logged: unknown[] = [];
  const log = { error: (fields: unknown): void => void logged.push(fields) } as Logger;
  const files = new Exposition();
  for (const file of ['a.prom', 'b.prom']) files.merge(parseTextFormat('node_load1 99\n', file), log);
  const out = new Exposition();
  out.set('node_load1', 'Load.', 1);
  out.merge(files, log);
  assert.deepEqual(logged, [
    { metric: 'node_load1', type: 'untyped', files: ['a.prom', 'b.prom'], conflict: 'gauge node_load1' },
  ]);
});
