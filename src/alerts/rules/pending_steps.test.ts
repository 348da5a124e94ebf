import assert from 'node:assert/strict';
import test from 'node:test';
import { Labels, type SeriesColumns } from '../../lib/model/index.ts';
import { pendingAlert } from './alert.ts';
import type { AlertingRule } from './alerting_rule.ts';
import type { RuleGroupDeps } from './group_deps.ts';
import { unsharedState } from './shared_state.ts';
import { groupConfig, RuleWorld, ruleConfig, vector } from './testing/world.ts';
import type { QueryResponse } from './types.ts';

const series = (labels: Record<string, string>, seconds: readonly number[], value = 1): SeriesColumns => ({
  labels: Labels.fromRecord(labels),
  timestamps: Float64Array.from(seconds, (second) => second * 1000),
  values: Float64Array.from(seconds, () => value),
});
const result = (...ids: string[]): QueryResponse => ({
  vector: vector(...ids.map((id) => [{ id }, 1] as const)),
  incomplete: false,
  warnings: [],
});
const alertLabels = (id: string) => ({ alertname: 'A', id, team: `of ${id}` });
const scrapes = Array.from({ length: 40 }, (_, i) => 5 + 10 * i);

/**
 * A rule with `for: 30s` that runs every 10 s. Its alerts `a` and `b` are pending since second 100, and another node
 * evaluated it last at second 110.
 */
class Scene {
  readonly world = new RuleWorld();
  /** By second. At any other time, the result has both alerts. */
  readonly results = new Map<number, QueryResponse | Error | 'hangs'>();
  readonly queried: number[] = [];
  readonly timers = new Set<{ readonly delayMs: number; readonly run: () => void }>();
  input = { series: [series({ __name__: 'level' }, scrapes)], incomplete: false };
  saved = ['a', 'b'];
  lastSignal: AbortSignal | undefined;
  group = this.#newGroup(10_000);

  reload(intervalMs: number): void {
    const previous = this.group;
    this.group = this.#newGroup(intervalMs, { shared: unsharedState });
    this.group.inherit(previous);
  }

  /** Evaluates the group, and returns the state of each alert with the second at which it became active. */
  async at(second: number): Promise<string[]> {
    await this.world.at(this.group, second * 1000);
    const alerts = this.group.alertingRules[0]?.alerts ?? [];
    return alerts.map(({ state, activeAtMs }) => `${state} ${activeAtMs / 1000}`);
  }

  #newGroup(intervalMs: number, deps: Partial<RuleGroupDeps> = {}) {
    let rules: readonly AlertingRule[] = [];
    const shared = {
      ...unsharedState,
      mustLoadState: true,
      attach: (attached: readonly AlertingRule[]) => {
        rules = attached;
      },
      loadState: async () => {
        shared.mustLoadState = false;
        const alerts = this.saved.map((id) => pendingAlert(Labels.fromRecord(alertLabels(id)), 1, 100_000));
        rules[0]?.replaceAlerts(alerts);
      },
    };
    const states = ['a', 'b'].map((id) =>
      series({ __name__: 'ALERTS_FOR_STATE', ...alertLabels(id) }, [100, 110], 100),
    );
    const rule = ruleConfig({ alert: 'A', forMs: 30_000, labels: { team: 'of {{ $labels.id }}' } });
    const after = (delayMs: number, run: () => void) => {
      const timer = { delayMs, run };
      this.timers.add(timer);
      return { cancel: () => void this.timers.delete(timer) };
    };
    return this.world.group(
      groupConfig([rule], { intervalMs }),
      {},
      {
        shared,
        clock: { ...this.world.clock, after },
        query: (_, timeMs, signal) => this.#query(timeMs / 1000, signal),
        readSeries: async (matchers) =>
          matchers.length > 0 ? { series: states, incomplete: false } : this.input,
        stepInputs: {
          plannedReads: async (_, toMs) => [{ matchers: [], fromMs: toMs - 300_000, toMs }],
          hasOpenGaps: () => false,
          servingSinceMs: () => 0,
        },
        ...deps,
      },
    );
  }

  async #query(second: number, signal: AbortSignal): Promise<QueryResponse> {
    this.queried.push(second);
    this.lastSignal = signal;
    const found = this.results.get(second) ?? result('a', 'b');
    if (found instanceof Error) throw found;
    return found === 'hangs' ? new Promise(() => undefined) : found;
  }
}

const bothFire = ['firing 100', 'firing 100'];

for (const [title, saved] of [
  ['a saved alert', ['a', 'b']],
  ['an alert that only ALERTS_FOR_STATE records', []],
] as const) {
  test(`a step that a failover missed resets \`for\` of ${title}`, async () => {
    const scene = new Scene();
    scene.saved = [...saved];
    scene.results.set(120, result('b'));
    assert.deepEqual(await scene.at(130), ['pending 130', 'firing 100']);
    assert.deepEqual(await scene.at(140), ['pending 130', 'firing 100']);
    assert.deepEqual(scene.queried, [130, 120, 140]);
  });
}

test('`for` starts again at the step after the last one that lacked the alert', async () => {
  const scene = new Scene();
  scene.results.set(120, result()).set(130, result('b'));
  assert.deepEqual(await scene.at(160), ['pending 140', 'firing 130']);
});

test('an alert that would have fired at a missed step is not reset by a later one', async () => {
  const scene = new Scene();
  scene.results.set(140, result());
  assert.deepEqual(await scene.at(150), bothFire);
});

const withScrapes = (seconds: number[]) => (scene: Scene) => {
  scene.input.series.push(series({ __name__: 'level', other: 'yes' }, seconds));
};
for (const [title, stage] of Object.entries<(scene: Scene) => unknown>({
  'an input may be in a backlog': withScrapes([85, 95, 105]),
  'an input has missed a scrape': withScrapes([85, 95, 105, 125]),
  'an input cannot be read': (scene) => Object.assign(scene.input, { incomplete: true }),
  'its result is incomplete': (scene) => scene.results.set(120, { ...result(), incomplete: true }),
  'its result lacks older data': (scene) => scene.results.set(120, { ...result(), lacksPast: true }),
  'its result has a warning': (scene) => scene.results.set(120, { ...result(), warnings: ['a gap'] }),
  'its query fails': (scene) => scene.results.set(120, new Error('unavailable')),
})) {
  test(`a missed step does not reset \`for\` if ${title}`, async () => {
    const scene = new Scene();
    scene.results.set(120, result());
    stage(scene);
    assert.deepEqual(await scene.at(130), bothFire);
  });
}

test('the query of a missed step is cancelled after a second, and the alerts fire', async () => {
  const scene = new Scene();
  scene.results.set(120, 'hangs');
  const states = scene.at(130);
  await new Promise(setImmediate);
  for (const { delayMs, run } of [...scene.timers]) if (delayMs <= 1000) run();
  assert.deepEqual(await states, bothFire);
  assert.equal(scene.lastSignal?.aborted, true);
});

test('a missed step is checked after a hold that follows it, and the held step is not', async () => {
  const scene = new Scene();
  scene.results.set(120, result('b')).set(130, { ...result(), incomplete: true });
  await scene.at(130);
  assert.deepEqual(await scene.at(140), ['pending 140', 'firing 110']);
  assert.deepEqual(scene.queried, [130, 140, 120]);
});

test('a step that a stall missed resets `for`, also across a reload', async () => {
  const scene = new Scene();
  await scene.at(120);
  scene.reload(10_000);
  scene.results.set(130, result('b'));
  assert.deepEqual(await scene.at(140), ['pending 140', 'firing 100']);
});

test('no step is missed when a reload shortens the interval', async () => {
  const scene = new Scene();
  await scene.at(120);
  scene.reload(1000);
  await scene.at(125);
  assert.deepEqual(scene.queried, [120, 125]);
});

test('at most 20 missed steps are checked', async () => {
  const scene = new Scene();
  scene.reload(1000);
  await scene.at(120);
  await scene.at(300);
  assert.equal(scene.queried.length, 2 + 20);
});
