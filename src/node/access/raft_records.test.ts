import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clusterVersions } from '../../cluster/index.ts';
import { ControlState } from '../../cluster/testing/control_state.ts';
import { fakeCluster } from '../../cluster/testing/fake_cluster.ts';
import { silentLogger, systemClock } from '../../lib/base/index.ts';
import { VirtualClock } from '../../lib/base/testing/virtual_clock.ts';
import { AuditLog, Sessions } from '../../server/access/index.ts';
import { RaftRecords } from './raft_records.ts';

function replicated<T>(space: 'session' | 'audit', version: number) {
  const [state, follower] = [new ControlState(), new ControlState()];
  state.apply({ kind: 'raiseVersion', version });
  const records = new RaftRecords<T>(
    space,
    () =>
      fakeCluster({
        raft: {
          keyed: () => ({ get: (key) => state.get(space, key), entries: () => state.entries(space) }),
          propose: async (command) => {
            for (const each of [state, follower]) each.apply(command);
          },
          catchUp: async () => true,
          lacksQuorum: false,
        },
      }).raft,
    systemClock,
  );
  return { state, follower, records };
}

for (const [version, stays] of [
  ['0.4', true],
  ['0.3', false],
] as const) {
  test(`after 5,000 logins of another user, the admin's ${stays ? 'stays' : 'is evicted'} at cluster version ${version}`, async () => {
    const { state, follower, records } = replicated<never>('session', stays ? 3 : 2);
    const sessions = new Sessions(records, systemClock);
    const logIn = (sha256: string) => sessions.begin({ via: 'token', sha256 });
    const admin = await logIn('admin');
    await Promise.all(Array.from({ length: 5_000 }, () => logIn('shop')));
    assert.equal((await sessions.find(admin)) !== undefined, stays);
    follower.restore(state.snapshot());
    for (const user of ['shop', 'other', 'shop']) assert.ok(await sessions.find(await logIn(user)));
    assert.ok(Buffer.from(follower.snapshot()).equals(state.snapshot()), 'a restored member evicts alike');
  });
}

test('10,000 failed requests push no change out of the audit log', async () => {
  const { records } = replicated<never>('audit', clusterVersions['0.11']);
  const audit = new AuditLog({ records, nodeId: 'n', clock: systemClock, log: silentLogger });
  const entry = {
    user: 'shop',
    action: 'set_silence',
    subject: '',
    outcome: 'done',
    status: 200,
    clientIP: '',
  } as const;
  audit.record({ ...entry, user: 'root', action: 'delete_series' });
  audit.record(entry);
  for (let i = 0; i < 10_000; i++) audit.record({ ...entry, outcome: 'failed', status: 400 });
  const changes = async () =>
    (await audit.list(20_000)).filter(({ outcome }) => outcome === 'done').map(({ action }) => action);
  assert.deepEqual(await changes(), ['set_silence', 'delete_series'], 'before the commit');
  await new Promise(setImmediate);
  assert.deepEqual(await changes(), ['set_silence', 'delete_series']);
});

test('a logout tells whether a quorum has confirmed it', async () => {
  const identity = { via: 'token', sha256: 'admin' } as const;
  const connected = new Sessions(replicated<never>('session', 3).records, systemClock);
  assert.equal(await connected.end(await connected.begin(identity)), true);

  const clock = new VirtualClock();
  const alone = new Sessions(new RaftRecords('session', () => undefined, clock), clock);
  const [token] = await Promise.all([alone.begin(identity), clock.advance(2_000)]);
  const [isEnded] = await Promise.all([alone.end(token), clock.advance(2_000)]);
  assert.deepEqual([isEnded, await alone.find(token)], [false, undefined]);
  assert.equal(await alone.end('a login at another node'), false);
});
