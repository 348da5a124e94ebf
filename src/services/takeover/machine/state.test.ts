import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Random, seededRandom } from '../../../lib/base/index.ts';
import { activeOn, eventsOf, isCutOff, type NodeView, type Observation } from './observations.ts';
import {
  isSameHolder,
  lateFromMs,
  next,
  silenceMaxMs,
  type TakeoverEvent,
  type TakeoverState,
} from './state.ts';

const url = 'http://prometheus:9090';
const [second, hour] = [1000, 3_600_000];
const startMs = 100 * hour;
const oldestMs = startMs - 20 * hour;

interface SimulatedNode {
  readonly node: string;
  startedAtMs: number;
  isUp: boolean;
  observation: Observation;
}

/** Three nodes and a Prometheus, in steps of a second. Proposals are delayed, repeated and lost. */
class Run {
  state: TakeoverState | undefined;
  nowMs = startMs;
  /** When Prometheus last ran. */
  aliveMs = startMs;
  isPrometheusUp = true;
  /** The history is stored from this time on. */
  storedFromMs = Number.POSITIVE_INFINITY;
  readonly nodes: SimulatedNode[] = ['a', 'b', 'c'].map((node) => ({ node, ...this.#started() }));
  readonly #random: Random;
  #delayed: { event: TakeoverEvent; untilMs: number }[] = [];

  constructor(random: Random) {
    this.#random = random;
  }

  #started(): Omit<SimulatedNode, 'node'> {
    return { startedAtMs: this.nowMs, isUp: true, observation: { url, heardMs: this.nowMs } };
  }

  get hasQuorum(): boolean {
    return this.nodes.filter(({ isUp }) => isUp).length >= 2;
  }

  view({ observation }: SimulatedNode): NodeView {
    return {
      observations: [observation],
      nowMs: this.nowMs,
      upSinceMs: undefined,
      hasQuorum: this.hasQuorum,
    };
  }

  #propose(event: TakeoverEvent): void {
    this.#delayed.push({ event, untilMs: this.nowMs + 3 * second });
  }

  step(hasFaults: boolean): void {
    const random = this.#random;
    this.nowMs += second;
    if (!hasFaults) this.isPrometheusUp = true;
    else if (random.below(70) === 0) this.isPrometheusUp = !this.isPrometheusUp;
    if (this.isPrometheusUp) this.aliveMs = this.nowMs;
    for (const node of this.nodes) {
      if (hasFaults ? random.below(100) === 0 : !node.isUp)
        Object.assign(node, node.isUp ? { isUp: false } : this.#started());
      if (node.isUp) this.#act(node);
    }
    this.#delayed = this.#delayed.filter(({ untilMs }) => untilMs >= this.nowMs);
    for (const { event } of this.hasQuorum ? this.#delayed : []) {
      if (random.below(2) === 0) continue;
      this.state = next(this.state, event);
      assert.equal(next(this.state, event), this.state, `${event.type} has an effect when it is repeated`);
    }
  }

  #act(node: SimulatedNode): void {
    const { state, nowMs } = this;
    const self = { node: node.node, startedAtMs: node.startedAtMs };
    node.observation = this.isPrometheusUp
      ? { url, last: 'prometheus', heardMs: nowMs }
      : { ...node.observation, last: 'failed' };
    for (const event of eventsOf(this.view(node))) this.#propose(event);
    if (!this.nodes.some((one) => one.isUp && isSameHolder(one, state?.importer)))
      this.#propose({ type: 'claimed', holder: self, from: state?.importer, urls: [url], nowMs });
    if (state === undefined || !isSameHolder(self, state.importer) || !this.isPrometheusUp) return;
    const { beganMs, sources } = state;
    const { missing } = sources[0] ?? {};
    // Proposed too early on purpose.
    this.#propose({ type: 'caughtUp', beganMs, nowMs });
    if (missing === undefined || this.#random.below(10) > 0) return;
    const range = { minMs: missing.maxMs - 2 * hour, maxMs: missing.maxMs };
    this.storedFromMs = Math.min(this.storedFromMs, range.minMs);
    this.#propose({ type: 'imported', beganMs, url, range, oldestMs });
  }
}

function check(run: Run, before: TakeoverState | undefined): void {
  const { state, nowMs, storedFromMs } = run;
  const [source] = state?.sources ?? [];
  if (source !== undefined && storedFromMs > oldestMs) {
    const { minMs = Number.POSITIVE_INFINITY, maxMs = 0 } = source.missing ?? {};
    assert.ok(
      minMs <= oldestMs && maxMs >= Math.min(storedFromMs - 1, startMs),
      'history is missing unnoticed',
    );
  }
  if (before?.active !== undefined) assert.deepEqual(state?.active, before.active);
  else if (state?.active?.cause === 'complete') assert.ok(storedFromMs <= oldestMs);
  for (const node of run.nodes.filter(({ isUp }) => isUp)) {
    const silenceMs = nowMs - Math.max(run.aliveMs, node.startedAtMs);
    const isActive = activeOn(state, run.view(node)) !== undefined;
    if (state?.active === undefined && silenceMs < silenceMaxMs) assert.ok(!isActive, 'rules run too early');
    if (!run.hasQuorum && source?.seenMs !== undefined && silenceMs >= silenceMaxMs)
      assert.ok(isActive, 'nobody pages');
  }
}

test('whatever fails, rules start with the whole history or a minute after Prometheus has died', () => {
  const causes = new Set<string | undefined>();
  const first = Number(process.env['TORCHRING_SEED'] ?? 1);
  for (let seed = first; seed < first + 60; seed++) {
    const run = new Run(seededRandom(seed));
    let overdueSteps = 0;
    for (let step = 0; step < 600; step++) {
      const before = run.state;
      run.step(step < 300);
      check(run, before);
      const hasNoticed = run.nodes.some(
        (one) => one.isUp && run.nowMs - one.observation.heardMs >= silenceMaxMs,
      );
      const isWaiting = run.state?.active === undefined && run.state?.sources[0]?.seenMs !== undefined;
      overdueSteps = run.hasQuorum && hasNoticed && isWaiting ? overdueSteps + 1 : 0;
      assert.ok(overdueSteps < 10, `seed ${seed}: nobody pages`);
      if (run.state?.active?.cause === 'source_lost' && before?.active === undefined)
        assert.ok(
          run.state.active.sinceMs - (before?.sources[0]?.seenMs ?? 0) >= silenceMaxMs,
          `seed ${seed}`,
        );
    }
    assert.equal(run.state?.sources[0]?.missing, undefined, `seed ${seed}: the import does not end`);
    causes.add(run.state?.active?.cause);
  }
  assert.deepEqual([...causes].sort(), ['complete', 'source_lost']);
});

const holder = { node: 'a', startedAtMs: 0 };
const after = (state: TakeoverState | undefined, ...events: TakeoverEvent[]): TakeoverState =>
  events.reduce(next, state) as TakeoverState;
const begun = (...urls: string[]): TakeoverState =>
  after(undefined, { type: 'claimed', holder, from: undefined, urls, nowMs: startMs });
const caughtUp = { type: 'caughtUp', beganMs: startMs, nowMs: startMs } as const;
const whole = {
  type: 'imported',
  beganMs: startMs,
  url,
  range: { minMs: 0, maxMs: startMs },
  oldestMs,
} as const;
const done = after(begun(url), { type: 'seen', url, nowMs: startMs }, whole, caughtUp);

test('a server that has never responded blocks the takeover, unless it is Torchring or an operator goes ahead', () => {
  const nowMs = startMs + hour;
  assert.equal(after(begun(url), { type: 'silent', url, nowMs }, caughtUp).active, undefined);
  assert.equal(after(begun(url), { type: 'replaced', url }, caughtUp).active?.cause, 'complete');
  assert.equal(after(begun(url), { type: 'forced', nowMs }).active?.cause, 'forced');
  const replaced = after(
    begun(url),
    { type: 'seen', url, nowMs: startMs },
    { type: 'replaced', url },
    caughtUp,
  );
  assert.equal(replaced.active, undefined);
  assert.equal(after(begun(url, 'http://shard-1'), whole, caughtUp).active, undefined);
});

test('rules stop again only if Prometheus has paged while no node has run', () => {
  const nowMs = startMs + 10 * hour;
  const seen = { type: 'seen', url, nowMs, upSinceMs: nowMs - 20 * second, pagingSinceMs: startMs } as const;
  const again = after(done, seen);
  assert.deepEqual(
    [again.active, again.sources[0]?.missing],
    [undefined, { minMs: startMs - 300_000, maxMs: nowMs }],
  );
  assert.equal(
    after(again, { ...whole, range: { minMs: 0, maxMs: nowMs } }),
    again,
    'an import of the first attempt counts',
  );

  const others = {
    'no node is new': { upSinceMs: undefined },
    'a node has run all the time': { upSinceMs: startMs - second },
    'Prometheus has no Alertmanager': { pagingSinceMs: undefined },
    'Prometheus started after a restart of the nodes': { pagingSinceMs: nowMs - 10 * second },
  };
  for (const [name, difference] of Object.entries(others)) {
    const beside = after(done, { ...seen, ...difference });
    assert.deepEqual([beside.active, beside.sources[0]?.missing?.maxMs], [done.active, nowMs], name);
  }
  const restarted = after(done, {
    ...seen,
    nowMs: startMs + 30 * second,
    upSinceMs: startMs + 20 * second,
  });
  assert.equal(restarted.active, done.active);
});

test('a restarted node stops its rules before the new attempt is committed', () => {
  const nowMs = startMs + hour;
  const view = (last: Observation['last'] & string): NodeView => ({
    observations: [{ url, last, heardMs: nowMs, pagingSinceMs: startMs }],
    nowMs,
    upSinceMs: nowMs,
    hasQuorum: false,
  });
  assert.equal(activeOn(done, view('prometheus')), undefined);
  assert.equal(activeOn(done, view('failed')), done.active);
  assert.equal(activeOn(done, view('torchring')), done.active);
});

test('an importer that cannot reach the server leaves its role to a node that can', () => {
  const seen = after(begun(url), { type: 'seen', url, nowMs: startMs + 30 * second });
  const view = (heardMs: number): NodeView => ({
    observations: [{ url, heardMs }],
    nowMs: startMs + hour,
    upSinceMs: undefined,
    hasQuorum: true,
  });
  assert.deepEqual(
    [isCutOff(seen, view(startMs)), isCutOff(seen, view(startMs + 25 * second))],
    [true, false],
  );
  assert.equal(after(seen, { type: 'resigned', from: { ...holder, node: 'b' } }), seen);
  assert.equal(after(seen, { type: 'resigned', from: holder }).importer, undefined);
});

test('the history of two servers is complete with two inherited directories', () => {
  const read = (node: string): TakeoverEvent => ({
    type: 'directoryRead',
    beganMs: startMs,
    node,
    modifiedMs: 1,
  });
  const one = after(begun(url, 'http://shard-1'), read('a'));
  assert.ok(one.sources.every(({ missing }) => missing !== undefined));
  assert.ok(after(one, read('b')).sources.every(({ missing }) => missing === undefined));
});

test('a check goes as far back as the server can have accepted samples since the previous one', () => {
  const intake = { newestMs: startMs, outOfOrderWindowMs: 24 * hour, outOfOrderMark: 'a' };
  const later = { ...intake, newestMs: startMs + hour };
  assert.equal(lateFromMs(intake, later), startMs - hour, 'no sample was out of order');
  assert.equal(lateFromMs(intake, { ...later, outOfOrderMark: 'b' }), startMs - 24 * hour);
  assert.equal(
    lateFromMs(intake, { ...later, outOfOrderMark: 'b', outOfOrderWindowMs: 0 }),
    startMs - 24 * hour,
  );
  assert.equal(
    lateFromMs({ ...intake, newestMs: startMs - 9 * hour }, later),
    startMs - 10 * hour,
    'it was idle',
  );
});

test('a takeover that release 0.10.0 began is checked from its beginning', () => {
  const committed = `{"beganMs":${startMs},"directories":{},"scrapedJobs":["node"],"report":{"obstacles":[]},
    "sources":[{"url":"${url}","followedMs":${startMs + 5 * hour},"seenMs":${startMs + 5 * hour}}],
    "active":{"sinceMs":${startMs + hour},"cause":"complete"},"recordedGaps":"[]"}`;
  const intake = { newestMs: startMs + 5 * hour, outOfOrderWindowMs: 24 * hour, outOfOrderMark: 'a' };
  const [source] =
    next(JSON.parse(committed), { type: 'checked', beganMs: startMs, url, intake })?.sources ?? [];
  assert.ok(source?.intake);
  assert.equal(source.checkedMs, undefined);
  assert.equal(lateFromMs(source.intake, intake), startMs - 24 * hour);
});
