import assert from 'node:assert/strict';
import { test } from 'node:test';
import { version04 } from '../../cluster/index.ts';
import { ControlState } from '../../cluster/testing/control_state.ts';
import { fakeCluster } from '../../cluster/testing/fake_cluster.ts';
import { Labels } from '../../lib/model/index.ts';
import { VirtualClock } from '../../lib/runtime/testing/index.ts';
import { silenceMatches } from '../alertmanager/index.ts';
import { SilenceStore } from './silence_store.ts';

function world(countMax: number, state = new ControlState()) {
  const [clock, seen] = [new VirtualClock(), { reads: 0 }];
  const counted = <T>(value: T): T => {
    seen.reads++;
    return value;
  };
  const store = new SilenceStore(
    fakeCluster({
      raft: {
        keyed: (space) => ({
          get: (key) => counted(state.get(space, key)),
          entries: () => Array.from(state.entries(space), counted),
          changesSince: (mark) => state.changesSince(space, mark),
        }),
        propose: async (command) => void state.apply(await command),
      },
    }).raft,
    clock,
    { countMax, sizeBytesMax: 0, retentionMs: 1_000 },
  );
  const put = (consumer: string, comment = '', fields = {}, expected?: string) => {
    const [startsAt, endsAt] = [0, 60_000].map((inMs) => new Date(clock.nowMs() + inMs).toISOString());
    return store.put(
      {
        matchers: [{ name: 'a', value: 'b', isRegex: false }],
        startsAt,
        endsAt,
        createdBy: consumer,
        comment,
        ...fields,
      },
      consumer,
      expected,
    );
  };
  return { state, clock, seen, store, put };
}

test('creating a silence reads no more entries with 2,000 existing silences than with one', async () => {
  const { seen, put } = world(10_000);
  const reads = [];
  for (let i = 0; i <= 2_000; i++) {
    seen.reads = 0;
    await put('shop');
    reads.push(seen.reads);
  }
  assert.equal(reads.at(-1), reads[1]);
});

test('concurrent silences stop at the limit, and no longer count towards it when their retention ends', async () => {
  const { store, clock, put } = world(4);
  await Promise.allSettled(Array.from({ length: 20 }, () => put('shop')));
  assert.equal(store.all().length, 4);
  await clock.advance(62_000);
  await put('shop');
  assert.equal(store.all().length, 1);
});

test("one user's large silences leave room for another's", async () => {
  const { put } = world(0);
  const large = 'x'.repeat(1_040_000);
  for (let i = 0; i < 64; i++) await put('shop', large);
  await assert.rejects(put('shop', large), /exceeded maximum size of all silences/);
  await put('root', large);
});

test('an installed snapshot replaces the silences', async () => {
  const [own, other] = [world(4), world(4)];
  await own.put('shop');
  assert.equal(own.store.all().length, 1);
  await other.put('root');
  own.state.restore(other.state.snapshot());
  assert.deepEqual(own.store.all(), other.store.all());
});

test('the Raft state holds more than 50,000 silences only from cluster version 0.4, also after a snapshot', () => {
  const [state, restored] = [new ControlState(), new ControlState()];
  const put = (key: string) =>
    state.apply({ kind: 'setSilence', entry: { key, payload: new Uint8Array(), expiresAtMs: 1 } });
  state.apply({ kind: 'raiseVersion', version: version04 - 1 });
  for (let i = 0; i < 50_005; i++) put(`${i}`);
  state.apply({ kind: 'raiseVersion', version: version04 });
  put('reserve');
  restored.restore(state.snapshot());
  assert.equal([...restored.entries('silence')].length, 50_001);
});

test("an acknowledgement keeps its alert's fingerprint and start through a restore", async () => {
  const fields = { acknowledges: { fingerprint: 'f', startsAt: new Date(5_000).toISOString() } };
  const [first, second] = [world(10), world(10)];
  const id = await first.put('shop', '', fields);
  await second.store.restore(first.store.get(id) ?? {});
  assert.deepEqual(second.store.get(id)?.acknowledges, { fingerprint: 'f', startsAtMs: 5_000 });
});

test('a silence that was stored with half a surrogate pair matches the label as it is posted now', async () => {
  const { store, put } = world(10);
  const id = await put('', '', { matchers: [{ name: 'a', value: 'cut \ud83d', isRegex: false }] });
  assert.ok(silenceMatches(store.get(id) ?? assert.fail(), Labels.fromRecord({ a: 'cut \ufffd' })));
});

const outcomes = async (...requests: Promise<string>[]): Promise<string[]> =>
  (await Promise.allSettled(requests)).map((one) =>
    one.status === 'fulfilled' ? 'saved' : one.reason.message,
  );

test('a firing has one acknowledgement, also when two nodes take one at once', async () => {
  const firing = (startsAtMs: number) => ({
    acknowledges: { fingerprint: 'f', startsAt: new Date(startsAtMs).toISOString() },
  });
  const first = world(100);
  const second = world(100, first.state);
  const taken = (name: string) => `this alert is already acknowledged by ${name}`;
  const race = (fields: object) => outcomes(first.put('ann', '', fields), second.put('bob', '', fields));
  const active = () => second.store.all().filter(({ endsAtMs }) => endsAtMs > first.clock.nowMs());
  assert.deepEqual(await race(firing(5_000)), ['saved', taken('ann')]);
  assert.deepEqual(await race(firing(5_000)), [taken('ann'), taken('ann')]);
  // A second sender has reported an earlier start of the same firing.
  assert.deepEqual(await race(firing(4_000)), [taken('ann'), taken('ann')]);
  const replacement = { ...firing(5_000), id: active()[0]?.id, startsAt: new Date(0).toISOString() };
  assert.deepEqual(await race(replacement), ['saved', taken('ann')]);
  assert.equal(active().length, 1);
  await second.store.expire(active()[0]?.id ?? '');
  assert.deepEqual(active(), []);
  assert.deepEqual(await race(firing(5_000)), ['saved', taken('ann')]);
  assert.deepEqual(await race(firing(6_000)), ['saved', taken('ann')]);
});

for (const [what, change] of Object.entries({
  'an edit': {},
  'a change of matchers': { matchers: [{ name: 'a', value: 'c', isRegex: false }] },
})) {
  test(`${what} that names the version it has read is refused after another, also one at another node`, async () => {
    const first = world(100);
    const second = world(100, first.state);
    const id = await first.put('ann');
    const version = () => new Date(first.store.get(id)?.updatedAtMs ?? 0).toISOString();
    const comments = () =>
      first.store.all().flatMap(({ endsAtMs, comment }) => (endsAtMs > first.clock.nowMs() ? comment : []));
    const old = version();
    await second.put('bob', 'longer', { id });
    await assert.rejects(first.put('ann', 'stale', { id, ...change }, old), { code: 'precondition_failed' });
    assert.deepEqual(comments(), ['longer']);
    const [won, lost] = await outcomes(
      second.put('bob', 'first', { id }, version()),
      first.put('ann', 'second', { id, ...change }, version()),
    );
    assert.deepEqual([won, comments()], ['saved', ['first']]);
    assert.match(String(lost), /was changed by another request/);
    await first.put('ann', 'again', { id, ...change }, version());
    assert.deepEqual(comments(), ['again']);
  });
}
