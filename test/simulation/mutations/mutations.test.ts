import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { dataMutations } from './data_mutations.ts';
import { mutations } from './mutations.ts';
import { testedMutations } from './tested_mutations.ts';

test('every mutation still fits the source: they are run too rarely to notice', () => {
  const unfit = [...mutations, ...dataMutations, ...testedMutations].filter(({ edits }) =>
    edits.some(({ file, find }) => {
      const text = readFileSync(join(import.meta.dirname, '../../../src/cluster', file), 'utf8');
      return text.split(find).length !== 2;
    }),
  );
  assert.deepEqual(
    unfit.map(({ name }) => name),
    [],
  );
});
