/** Previews and backfills, compared with the same rules running live over the same data. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import type { PreviewView } from '../../../../../src/alerts/replay/index.ts';
import { FloatHistogram, Labels, MatchType, type RuleAuthor } from '../../../../../src/lib/model/index.ts';
import { RulesScene } from './rules_scene.ts';

const stepMs = 10_000;
const annotations = { summary: '{{ $labels.instance }} of {{ query "count(load)" | first | value }}' };
const groupOf = (...rules: object[]): object => ({ name: 'g', interval: '10s', query_offset: '2s', rules });

const recording = (prefix: string): object[] => [
  { record: `${prefix}:high`, expr: 'load > 3' },
  { record: `${prefix}:sum`, expr: `sum(max_over_time(${prefix}:high[30s]))` },
];

async function feed(scene: RulesScene, seed: number, steps: number): Promise<void> {
  for (const values of await fc.sample(fc.array(fc.nat(9), { minLength: 3, maxLength: 3 }), {
    seed,
    numRuns: steps,
  })) {
    for (const [i, value] of values.entries())
      await scene.write({ __name__: 'load', instance: `i${i}` }, value);
    await scene.cluster.pause(stepMs);
  }
}

/** The samples of ALERTS that the periods stand for. */
function alertSamples({ rules, end }: PreviewView): string[] {
  const samples: string[] = [];
  for (const { labels, periods } of rules.flatMap(({ alerts }) => alerts))
    for (const { activeAt, firedAt, endedAt } of periods)
      for (let ms = Math.round(activeAt * 1000); ms / 1000 < (endedAt ?? end); ms += stepMs) {
        const alertstate = ms / 1000 < (firedAt ?? Infinity) ? 'pending' : 'firing';
        samples.push(`${Labels.fromRecord({ ...labels, alertstate })} ${(ms - 2_000) / 1000} 1`);
      }
  return samples.sort();
}

async function stored(scene: RulesScene, selector: string, endMs: number): Promise<string[]> {
  const series = (await scene.node.query(`${selector}[1h]`, endMs - 2_000)) ?? [];
  return series
    .flatMap(({ metric, values }) =>
      values.map((point) => `${Labels.fromRecord(metric).withoutMetricName()} ${point.join(' ')}`),
    )
    .sort();
}

for (const seed of [1, 2]) {
  test(`a preview has the alerts and notifications of the live rules (seed ${seed})`, () =>
    RulesScene.run({ seed, nodes: seed, copies: 1 }, async (scene) => {
      const rules = (prefix: string): object =>
        groupOf(
          { alert: 'BeforeItsInput', expr: `${prefix}:high > 7` },
          ...recording(prefix),
          { alert: 'High', expr: `${prefix}:high`, for: '20s', labels: { severity: 'page' }, annotations },
          { alert: 'Kept', expr: `${prefix}:sum > 20`, for: '10s', keep_firing_for: '30s' },
          { alert: 'ByValue', expr: 'load > 7', labels: { level: '{{ $value }}' } },
          { alert: 'AtEnd', expr: 'load @ end() == 0' },
          { alert: 'Lasting', expr: 'count(load)' },
        );
      await scene.save(rules('live'));
      await scene.cluster.pause(3 * stepMs);
      const startMs = scene.nowMs;
      await feed(scene, seed, 50);
      // Between two evaluations and two flushes.
      const endMs = (scene.sent.at(-1)?.intent.createdAtMs ?? 0) + 2_000;
      await scene.cluster.pause(stepMs);
      const preview = await scene.preview([rules('unsaved')], { startMs, endMs: Math.floor(endMs) });
      assert.ok(preview.rules.every((rule) => rule.firingCount > 0 && rule.failedEvaluations === 0));
      assert.deepEqual(alertSamples(preview), await stored(scene, 'ALERTS', Math.floor(endMs)));
      const step = (ms: number): number =>
        Math.round((ms - (preview.notifications[0]?.time ?? 0) * 1000) / 5_000);
      const live = scene.sent.map(({ intent }) => intent).filter(({ createdAtMs }) => createdAtMs <= endMs);
      assert.deepEqual(
        preview.notifications
          .map((one) =>
            JSON.stringify([
              step(one.time * 1000),
              one.receiver,
              one.groupLabels,
              one.reason,
              one.firing,
              one.resolved,
            ]),
          )
          .sort(),
        live
          .map((one) =>
            JSON.stringify([
              step(one.createdAtMs),
              one.receiver,
              one.groupLabels,
              one.reason,
              one.firing.length,
              one.resolved.length,
            ]),
          )
          .sort(),
      );
      assert.deepEqual(preview.rules[1]?.alerts[0]?.periods[0]?.annotations, { summary: 'i0 of 3' });
      assert.deepEqual(await stored(scene, 'unsaved:high', scene.nowMs), []);
      const changed = groupOf({ record: 'live:high', expr: 'load > 99' }, { alert: 'A', expr: 'live:high' });
      assert.equal((await scene.preview([changed], { startMs })).rules[0]?.firingCount, 0);
    }));
}

test('a preview isolates failing steps, and fits a low sample limit', () =>
  RulesScene.run({}, async (scene) => {
    const startMs = scene.nowMs;
    await feed(scene, 1, 12);
    const groups = [
      groupOf({ alert: 'A', expr: 'vector(1) * on () (load > 5)' }, { alert: 'B', expr: 'load' }),
    ];
    const range = { startMs, endMs: scene.nowMs };
    const preview = await scene.preview(groups, range);
    const { failedEvaluations = 0, firingCount = 0, error = '' } = preview.rules[0] ?? {};
    assert.ok(failedEvaluations > 0 && failedEvaluations < 12 && firingCount > 0);
    assert.match(error, /^at .*duplicate series/);
    const limits = { samplesMax: 20, timeoutMs: 60_000, lookbackMs: 300_000 };
    assert.deepEqual(await scene.preview(groups, { ...range, limits }), preview);
    await assert.rejects(
      scene.preview(groups, { startMs: startMs - 200 * 86_400_000 }),
      /choose a shorter range/,
    );
  }));

test('a backfill stores what live rules do, once, and only in gaps', () =>
  RulesScene.run({ nodes: 2 }, async (scene) => {
    await scene.save(groupOf(...recording('live')));
    await scene.cluster.pause(3 * stepMs);
    const startMs = scene.nowMs;
    await scene.write({ __name__: 'latency' }, new FloatHistogram({ count: 3, zeroCount: 3 }));
    await feed(scene, 1, 30);
    const endMs = scene.nowMs - stepMs;
    const groups = [
      groupOf(
        ...recording('filled').reverse(),
        { record: 'h', expr: 'latency' },
        { record: 'loop', expr: 'loop + 1' },
      ),
    ];
    await scene.backfill(groups, startMs, startMs + 100_000);
    assert.match(
      await scene.backfill(groups, startMs + 100_001, endMs),
      /Skipping loop.*filled:sum: added [1-9]/s,
    );
    for (const name of ['high', 'sum'])
      assert.deepEqual(
        await stored(scene, `filled:${name}`, endMs),
        await stored(scene, `live:${name}`, endMs),
      );
    const lingering = await scene.node.query('(filled:high unless live:high)[5m:5s]', endMs - 2_000);
    assert.deepEqual(lingering, [], 'series end with staleness markers');
    assert.deepEqual(await scene.query('histogram_count(h)'), ['3']);
    assert.doesNotMatch(await scene.backfill(groups, startMs, endMs), /added [1-9]/);

    const before = await stored(scene, 'live:sum', endMs);
    for (const name of ['other times', 'g'])
      await scene.backfill(
        [{ ...groupOf({ record: 'live:sum', expr: '-1' }), name }],
        startMs - 60_000,
        endMs - stepMs,
      );
    const { kept, added = [] } = Object.groupBy(await stored(scene, 'live:sum', endMs), (text) =>
      text.endsWith(' -1') ? 'added' : 'kept',
    );
    assert.deepEqual(kept, before);
    assert.ok(
      added.length >= 5 && added.length <= 8,
      `only the minute before the live results: ${added.length}`,
    );
  }));

test('a preview counts steady alerts against the limit, and names the selectors that match nothing', () =>
  RulesScene.run({}, async (scene) => {
    const startMs = scene.nowMs;
    for (const instance of 'ab') {
      await scene.write({ __name__: 'load', instance }, 1);
      await scene.cluster.pause(3 * stepMs);
    }
    const group = groupOf(
      { record: 'total', expr: 'sum(load)' },
      { alert: 'Limited', expr: 'load' },
      { alert: 'Typo', expr: 'total > 9 or load > 9 or rate(laod{"a.b"="c"}[1m])' },
    );
    const [limited, typo] = (await scene.preview([{ ...group, limit: 1 }], { startMs })).rules;
    assert.equal(limited?.firingSeconds, 30);
    assert.match(limited?.error ?? '', /limit of 1 with 2 alerts/);
    assert.equal(typo?.unmatchedSelectors.length, 1);
    assert.match(typo?.unmatchedSelectors[0] ?? '', /laod/);
  }));

test("a backfill keeps a group's restrictions, and does not name other teams' groups to a restricted user", () =>
  RulesScene.run({}, async (scene) => {
    const editor = (name: string): RuleAuthor => {
      const selectors = [[{ type: MatchType.Equal, name: 'team', value: name }]];
      return { owners: [{ kind: 'user', name, selectors }], readable: selectors };
    };
    const startMs = scene.nowMs;
    await scene.write({ __name__: 'orders', team: 'shop' }, 1);
    await scene.write({ __name__: 'orders', team: 'bank', tenant: 'eu' }, 100);
    await scene.save(groupOf({ alert: 'A', expr: 'none' }), editor('shop'));
    await scene.save({ ...groupOf({ alert: 'A', expr: 'none' }), name: 'of eu' }, { tenant: 'eu' });
    await scene.cluster.pause(3 * stepMs);
    const fill = async (record: string, spec: object, name = 'g'): Promise<unknown> => {
      await scene.backfill(
        [{ ...groupOf({ record, expr: 'sum(orders)' }), name }],
        startMs,
        scene.nowMs,
        spec,
      );
      return scene.query(record);
    };
    await assert.rejects(fill('a', { file: 'copy.yml' }), /add --namespace=rules to backfill/);
    await assert.rejects(fill('a', {}, 'of eu'), /add --tenant=eu --namespace=rules/);
    assert.deepEqual(await fill('a', {}), ['a shop 1']);
    assert.deepEqual(await fill('b', { namespace: 'other' }), ['b 101']);
    assert.deepEqual(await fill('c', { author: editor('bank') }), ['c bank 100']);
  }));
