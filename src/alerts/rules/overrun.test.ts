import assert from 'node:assert/strict';
import { test } from 'node:test';
import { delay } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { ExecutionError } from '../../lib/promql/index.ts';
import { groupConfig, RuleWorld, ruleConfig, vector } from './testing/world.ts';
import type { PostedAlert } from './types.ts';

const minute = 60_000;

test('alerts do not expire while an evaluation overruns, unless they are a heartbeat or their rule is at fault', async () => {
  const clock = new VirtualClock(0);
  const endsMs = new Map<string, number>();
  const group = new RuleWorld().group(
    groupConfig([
      ruleConfig({ alert: 'Broken', expr: 'broken' }),
      ruleConfig({ alert: 'Slow', expr: 'slow' }),
      ruleConfig({ alert: 'Ended', expr: 'ended' }),
      ruleConfig({ alert: 'Watchdog', expr: 'one', labels: { torchring: 'heartbeat' } }),
    ]),
    {},
    {
      clock,
      query: async (expr, timeMs) => {
        const isFirst = timeMs === 0;
        if (expr === 'broken' && !isFirst) throw new ExecutionError('many-to-many matching not allowed');
        if (expr === 'slow' && !isFirst) await delay(clock, 10.5 * minute);
        const results = expr === 'ended' && !isFirst ? [] : vector([{}, 1]);
        return { vector: results, incomplete: false, warnings: [] };
      },
      sendAlerts: async (alerts: readonly PostedAlert[]) => {
        for (const { labels, endsAt } of alerts) endsMs.set(labels['alertname'] ?? '', Date.parse(endsAt));
      },
    },
  );
  const active = (): string[] =>
    [...endsMs].filter(([, endMs]) => endMs > clock.nowMs()).map(([name]) => name);
  const pass = async (ms: number): Promise<void> => {
    const untilMs = clock.monotonicMs() + ms;
    do await new Promise(setImmediate);
    while (clock.runNext(untilMs));
    clock.advance(untilMs - clock.monotonicMs());
  };
  const { signal } = new AbortController();
  await group.evaluate(0, signal);
  await pass(2 * minute);
  const evaluation = group.evaluate(2 * minute, signal);
  await pass(2 * minute);
  for (let minutes = 4; minutes <= 12; minutes++) {
    assert.deepEqual(active(), ['Slow', 'Ended'], `after ${minutes} minutes`);
    await pass(minute);
  }
  await evaluation;
  assert.deepEqual(active(), ['Slow', 'Watchdog']);
  await pass(4 * minute);
  assert.deepEqual(active(), [], 'the renewals end with the evaluation');
});
