import assert from 'node:assert/strict';
import { test } from 'node:test';
import { problemsCall } from '../../actors/index.ts';
import { type Member, singleEntry } from '../../cluster/index.ts';
import { Registry, systemClock } from '../../lib/base/index.ts';
import { CallNetwork } from '../../lib/calls/testing/index.ts';
import { ClusterStatus } from './cluster_status.ts';
import { registerStatusMetrics } from './status_metrics.ts';

type Deps = ConstructorParameters<typeof ClusterStatus>[0];

/** Node a: b has a full disk, c refuses reports, and only the Raft log knows d, e and f. */
function statusOfA(asked: string[]): ClusterStatus {
  const statuses = { a: 'active', b: 'active', c: 'active', d: 'active', e: 'drained', f: 'forgotten' };
  const cluster = {
    nodeId: 'a',
    health: { records: [], demoted: [], excluded: [] },
    recovery: { lostVoters: [] },
    raft: {
      lacksQuorum: false,
      leader: () => 'a',
      term: () => 1,
      catchUp: async () => true,
      keyed: () => new Map(),
      group: () => ({ groupId: 'g', voters: ['a'] }),
    },
    members: {
      hasUnlistedData: () => false,
      statusOf: (id: keyof typeof statuses) => statuses[id],
      all: () => [...'abc'].map((id) => ({ meta: { id, startedAtMs: 0 }, state: 'alive' }) as Member),
      committed: () => Object.entries(statuses).map(([id, status]) => ({ id, status })),
    },
    shards: { table: () => ({ version: 1, shards: [singleEntry('a', 1)] }) },
  } as unknown as Deps['cluster'];
  const full = { code: 'disk_full', severity: 'error', message: 'No space' } as const;
  const network = new CallNetwork();
  const [calls = assert.fail()] = ['a', 'b', 'c'].map((node) => {
    const { calls, worker } = network.add(node);
    worker.handle(problemsCall, () => {
      asked.push(node);
      if (node === 'c') throw new Error('refused');
      return node === 'b' ? [full, full] : [];
    });
    return calls;
  });
  const layout = { shards: 1, stores: 1, workers: 1 };
  return new ClusterStatus({
    name: 'test',
    cluster,
    calls,
    notifier: () => 'a',
    layout,
    clock: systemClock,
  });
}

test('the view names members that only the Raft log knows, and nodes that do not report', async () => {
  const { verdict, problems } = await statusOfA([]).view();
  assert.deepEqual(
    verdict.problems.map(({ code, nodes }) => `${code} ${nodes}`),
    ['node_down d', 'disk_full b', 'node_unresponsive c'],
  );
  assert.deepEqual(problems, [{ node: 'b', code: 'disk_full', severity: 'error', message: 'No space' }]);
});

test('a scrape derives the verdict once, and asks no other node', async () => {
  const asked: string[] = [];
  const status = statusOfA(asked);
  const registry = new Registry();
  registerStatusMetrics(registry, () => status.ownVerdict());
  const text = await registry.metrics();
  assert.match(text, /^torchring_status 2$/m);
  assert.match(text, /^torchring_cluster_problem\{code="node_down",severity="error",member="d"\} 1$/m);
  assert.deepEqual(asked, ['a']);
});
