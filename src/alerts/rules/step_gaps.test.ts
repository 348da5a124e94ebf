import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KnownGap } from '../../lib/model/index.ts';
import { RecordingRule } from './recording_rule.ts';
import { StepGaps } from './step_gaps.ts';

/** The gaps after two hours, in which a filled step's inputs cannot be read for so many minutes. */
async function gapsAfter(unreadableMinutes: number, value: number) {
  const gaps: KnownGap[] = [];
  const options = {
    group: {},
    intervalMs: 15_000,
    queryOffsetMs: 0,
    report: (gap: KnownGap) => gaps.push(gap),
  };
  const steps = new StepGaps(options as never);
  const rule = new RecordingRule({
    config: { record: 'total', expr: 'sum(x)', labels: {} },
    groupLabels: {},
  } as never);
  steps.filled(rule, 0, [{ value: 1 }] as never);
  for (let minute = 0; minute < 120; minute++)
    await steps.confirm(minute * 60_000, async () =>
      minute < unreadableMinutes ? undefined : ([{ value }] as never),
    );
  return gaps;
}

test('a filled step is checked until its inputs can be read, and is a gap if they differ or never can', async () => {
  const gap = { cause: 'rule_inputs', fromMs: 0, toMs: 14_999, series: [{ __name__: 'total' }] };
  assert.deepEqual(await gapsAfter(30, 1), []);
  assert.partialDeepStrictEqual(await gapsAfter(30, 2), [gap]);
  assert.partialDeepStrictEqual(await gapsAfter(120, 1), [gap]);
});
