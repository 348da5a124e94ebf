import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parsePolicy } from '../../storage/policy/index.ts';
import { obstacleOf } from './target_spreader.ts';

test('a target is not spread where its series would then be refused', () => {
  const target = {
    job: 'a',
    instance: 'b',
    series: 100_000,
    usualShardSeries: 0,
    labels: ['path'],
  };
  const limiting = (job: string) =>
    parsePolicy(`series_limits: [{match: '{job="${job}", namespace="b"}', max_series: 1}]`, 'p.yml');
  assert.equal(obstacleOf(target, {}, 1e9), undefined);
  assert.equal(obstacleOf(target, limiting('other'), 1e9), undefined);
  assert.match(obstacleOf(target, limiting('a'), 1e9) ?? '', /series limit/);
  assert.match(obstacleOf(target, {}, 1e6) ?? '', /memory/);
  assert.match(obstacleOf({ ...target, labels: [] }, {}, 1e9) ?? '', /labels/);
});
