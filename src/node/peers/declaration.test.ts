import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LocalWorkers, type WorkerMessage } from '../../actors/index.ts';
import { type ClusterHooks, changeGaps, emptyTable } from '../../cluster/index.ts';
import { fakeCluster } from '../../cluster/testing/fake_cluster.ts';
import { CodedError, silentLogger } from '../../lib/base/index.ts';
import { isCall } from '../../lib/calls/testing/index.ts';
import { DeterministicScheduler, TestInbox } from '../../lib/runtime/testing/index.ts';
import { declareCall } from '../../storage/replication/index.ts';
import { keepDeclared } from './declaration.ts';

test('workers are asked with the current shard table until they have declared all their data', async () => {
  const scheduler = new DeterministicScheduler(1);
  const workers = new LocalWorkers({ shards: 4, stores: 1, workers: 1 });
  const inbox = new TestInbox<WorkerMessage>('/w0');
  workers.set(0, inbox);
  let hooks: ClusterHooks = {};
  let mustDeclare = true;
  let isCaughtUp = false;
  let version = 7;
  const unlisted = { times: 0 };
  let committed: ReturnType<typeof changeGaps>;
  const entries = () => committed?.updates.flatMap((update) => ('put' in update ? update.put : [])) ?? [];
  const gapUntil = (toMs: number) => ({ cause: 'deleted_late', fromMs: 0, toMs }) as const;
  const pendingGaps = { list: [gapUntil(1)] };
  const stop = keepDeclared({
    workers,
    clock: scheduler.clock,
    log: silentLogger,
    cluster: fakeCluster({
      pendingGaps,
      events: {
        subscribe: (given) => {
          hooks = given;
          return () => undefined;
        },
      },
      shards: {
        get mustDeclare() {
          return mustDeclare;
        },
        table: () => ({ ...emptyTable(4), version }),
        declaredAll: () => {
          mustDeclare = false;
          return Promise.resolve();
        },
      },
      unlisted,
      raft: {
        catchUp: () => Promise.resolve(isCaughtUp),
        keyed: () => ({ get: () => undefined, entries }),
      },
    }),
  });
  const asked = () => {
    const [message] = inbox.takeAll();
    assert.ok(message === undefined || isCall(declareCall, message));
    return message;
  };
  hooks.onTable?.({ ...emptyTable(4), version });
  await scheduler.runFor(1_000);
  assert.equal(asked(), undefined, 'others may have gone on without this node');
  isCaughtUp = true;
  version = 12;
  await scheduler.runFor(1_000);
  const first = asked();
  assert.equal(first?.request.version, 12);
  first?.replyTo.fail(new CodedError('shard_unavailable', 'table 12 is not heard of yet'));
  await scheduler.runFor(2_000);
  asked()?.replyTo.ok(undefined);
  await scheduler.runFor(7_000);
  assert.equal(mustDeclare, true, 'a loss is not committed yet');
  pendingGaps.list = [];
  asked()?.replyTo.ok(undefined);
  unlisted.times++;
  await scheduler.runFor(2_000);
  assert.equal(mustDeclare, true, 'a recovery has come in between');
  pendingGaps.list = [gapUntil(2)];
  asked()?.replyTo.ok(undefined);
  await scheduler.runFor(500);
  committed = changeGaps([], () => pendingGaps.list);
  pendingGaps.list = [gapUntil(3)];
  await scheduler.runFor(500);
  assert.equal(mustDeclare, true, 'others may not have heard of the table yet');
  await scheduler.runFor(2_000);
  assert.equal(mustDeclare, false, 'the gap of a later deletion is not awaited');
  stop();
  assert.equal(scheduler.clock.pending, 0);
});
