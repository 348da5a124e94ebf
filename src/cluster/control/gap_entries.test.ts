import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type KnownGap, Matcher, maySelect, withGap } from '../../lib/model/index.ts';
import { BoundedSpace } from './bounded_space.ts';
import { changeGaps, gapsIn } from './gap_entries.ts';

test('large gaps evict nothing from their Raft space, and leave small gaps as they are', () => {
  const space = new BoundedSpace('feature');
  space.put({ key: 'disk/a', payload: new Uint8Array(), expiresAtMs: 1 });
  const add = (gap: KnownGap): void => {
    const command = changeGaps(space.values(), (gaps) => withGap(gaps, gap));
    for (const update of command?.kind === 'updateEntries' ? command.updates : []) {
      if ('put' in update) space.put(update.put);
      else space.delete(update.remove);
    }
  };
  const losses = [0, 10].map((ms): KnownGap => ({ cause: 'damaged', fromMs: ms, toMs: ms + 1 }));
  losses.forEach(add);
  const timesMs = Array.from({ length: 40 }, (_, i) => (i + 1) * 3_600_000);
  const series = Array.from({ length: 30 }, (_, i) => ({ __name__: `m${i}`, text: 'x'.repeat(1_000) }));
  // The second report of each event enlarges its gap without adding one.
  for (const reported of [series.slice(0, 1), series])
    for (const fromMs of timesMs)
      add({ cause: 'rule_steps', fromMs, toMs: fromMs + 1_000, series: reported });

  const gaps = gapsIn(space.values());
  assert.ok(space.get('disk/a'));
  assert.deepEqual(gaps.slice(0, 2), losses);
  const matchers = [Matcher.create('=', '__name__', 'm29')];
  for (const ms of timesMs)
    assert.ok(gaps.some((gap) => gap.fromMs <= ms && ms < gap.toMs && maySelect(gap, matchers)));
});
