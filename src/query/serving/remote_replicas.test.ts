import assert from 'node:assert/strict';
import { test } from 'node:test';
import { singleEntry } from '../../cluster/index.ts';
import { Matcher, MatchType } from '../../lib/model/index.ts';
import { VirtualClock } from '../../lib/runtime/testing/index.ts';
import { ClusterView, type HostedShards, type PeerChannel } from '../../storage/shards/index.ts';
import { type AskingQuery, RemoteReplicas } from './remote_replicas.ts';

const dayMs = 86_400_000;

test('a query about the distant past is read at a local replica only if it names one target', () => {
  const clock = new VirtualClock();
  const view = new ClusterView('a', 1, clock);
  const shards = [{ ...singleEntry('b', 1), replicas: ['b', 'a'], inSync: ['b', 'a'] }];
  view.update({ self: 'a', live: ['a', 'b'], table: { version: 1, shards } });
  const hosted = { ownOf: (own: number[]) => own, seriesCount: () => 0 } as unknown as HostedShards;
  const endMs = clock.nowMs() - dayMs;
  const query = { startMs: endMs - dayMs, endMs, stepMs: 60_000, limits: { lookbackMs: 0 } } as AskingQuery;
  const readerOf = (...names: string[]) => {
    const replicas = new RemoteReplicas({ view, hosted, clock, peers: {} as PeerChannel }, 1_000, query);
    const matchers = names.map((name) => Matcher.create(MatchType.Equal, name, 'x'));
    return replicas.assignment(undefined, [matchers]).whole.map(({ nodeId }) => nodeId);
  };
  assert.deepEqual(readerOf('job', 'instance'), ['a']);
  assert.deepEqual(readerOf('job'), ['b']);
});
