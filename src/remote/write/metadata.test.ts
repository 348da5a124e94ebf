import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '../../lib/base/index.ts';
import { MetadataLookup } from './metadata.ts';

test('with type and unit labels, a series takes only its help from the metadata of its name', () => {
  const family = { metric: 'm', type: 'counter', help: 'Help.', unit: 'bytes' };
  const described = (hasLabels: boolean) =>
    new MetadataLookup(() => new Map([['m', family]]), systemClock, hasLabels).describe('m');
  assert.deepEqual([described(false), described(true)], [family, { ...family, type: '', unit: '' }]);
});
