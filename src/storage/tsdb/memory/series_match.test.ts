import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Labels, Matcher, SymbolTable } from '../../../lib/model/index.ts';
import { HeadIndex } from './head_index.ts';

test('a matcher whose postings would take long to sort is tested on each series instead', () => {
  const index = new HeadIndex(new SymbolTable({ symbolsMax: 100, bytesMax: 1e4 }), 1, 7_200_000);
  const [slot] = ['a', 'b'].map((job) => index.create(0, Labels.fromRecord({ job })));
  const matchers = [Matcher.create('=', 'job', 'a')];
  assert.equal(index.candidateCount(0, matchers), 1);
  index.postings.unsortedCount = () => 3_000_000;
  assert.deepEqual([index.candidateCount(0, matchers), index.match(0, matchers)], [2, [slot]]);
});
