import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import {
  type KeyedEntries,
  type Member,
  type MemberMeta,
  type ShardTable,
  singleEntry,
} from '../../../cluster/index.ts';
import { fakeCluster } from '../../../cluster/testing/fake_cluster.ts';
import { freePorts } from '../../../lib/base/testing/ports.ts';
import { VirtualClock } from '../../../lib/runtime/testing/index.ts';
import type { ClusterLayout, ClusterMemberView, ClusterOverview } from '../../../server/api/index.ts';
import { clusterView, type KnownCluster, verdictOf } from '../../../services/status/index.ts';
import { runCli } from '../../cli.ts';
import { runWait } from './wait.ts';

function member(id: string, changes: Partial<ClusterMemberView> = {}): ClusterMemberView {
  return {
    id,
    state: 'alive',
    status: 'active',
    since: '2026-01-01T00:00:00Z',
    role: 'node',
    zone: '',
    shards: 1,
    address: `${id}:7946`,
    httpAddress: `${id}:9090`,
    version: '1',
    configHash: 'x',
    ...changes,
  };
}

function view(changes: Partial<ClusterOverview> = {}): ClusterOverview {
  const state: ClusterLayout = {
    name: 'c',
    self: 'a',
    leader: 'a',
    frozen: false,
    notifier: 'a',
    version: 2,
    members: [member('a'), member('b')],
    controlGroup: { id: 'g', term: 3, voters: ['a', 'b'] },
    shards: [
      { shard: 0, owner: 'a', epoch: 1, holders: ['a'], replicas: [], inSync: [] },
      { shard: 1, owner: 'a', epoch: 2, holders: ['a', 'b'], replicas: [], inSync: [] },
    ],
    movements: [],
    placement: [],
    ...changes,
  };
  return { verdict: verdictOf({ view: state, nowMs: Date.now() }), ...state };
}

test('the view shows owners, voters, transfers, and transfers that wait for a node that is down', () => {
  const clock = new VirtualClock();
  const known = (id: string, state: Member['state']): Member => {
    const meta = { ...member(id), startedAtMs: 0, groupId: 'g' } as unknown as MemberMeta;
    return { meta, state, incarnation: 1, sinceMs: clock.monotonicMs() };
  };
  const table: ShardTable = {
    version: 7,
    shards: [singleEntry('a', 2, ['b']), singleEntry('a', 2, ['c'])],
  };
  const cluster: KnownCluster = fakeCluster({
    nodeId: 'b',
    health: { records: [], demoted: [], excluded: [] },
    raft: {
      leader: () => undefined,
      lacksQuorum: true,
      term: () => 4,
      keyed: () => ({ get: () => undefined }) as unknown as KeyedEntries,
      group: () => ({ groupId: 'g', voters: ['c', 'a'] }),
    },
    members: {
      hasUnlistedData: () => false,
      statusOf: (id: string) => (id === 'b' ? 'draining' : 'active'),
      all: () => [known('c', 'dead'), known('b', 'suspect'), known('a', 'alive')],
      committed: () => [{ id: 'b', zone: '', role: 'node', status: 'draining' }],
    },
    shards: { table: () => table },
  });
  const seen = clusterView('c', cluster, undefined, clock);
  assert.deepEqual(
    seen.members.map(({ id, status, shards }) => `${id} ${status} ${shards}`),
    ['a active 2', 'b draining 0', 'c active 0'],
  );
  assert.deepEqual(seen.controlGroup, { id: 'g', term: 4, voters: ['a', 'c'] });
  assert.deepEqual(seen.movements, [
    { shard: 0, from: 'b', to: 'a', handover: true, waiting: false, progress: null },
    { shard: 1, from: 'c', to: 'a', handover: true, waiting: true, progress: null },
  ]);
  assert.deepEqual([seen.leader, seen.frozen, seen.notifier, seen.version], [null, true, null, 7]);
});

interface Outcome {
  readonly code: number;
  readonly out: string;
  readonly error: string;
  readonly requests: readonly string[];
}

/** Runs a command against a node that gives these answers, the last one again and again; a number is a bare status. */
async function run(
  context: TestContext,
  responses: readonly unknown[],
  words = 'status',
  urlOf = (url: string): string => url,
): Promise<Outcome> {
  const requests: string[] = [];
  const server = createServer(({ method, url }, response) => {
    requests.push(`${method} ${url}`);
    const result = responses[Math.min(requests.length, responses.length) - 1];
    if (typeof result === 'number') response.writeHead(result).end();
    else response.end(JSON.stringify(result));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  const out: string[] = [];
  const error: string[] = [];
  const code = await runCli(['cluster', ...words.split(' '), '--url', urlOf(url)], {
    out: (text) => out.push(text),
    error: (text) => error.push(text),
  });
  return { code, out: out.join(''), error: error.join(''), requests };
}

test('a cluster is shown as tables or JSON, and the exit code says how it is', async (context) => {
  const well = await run(context, [{ status: 'success', data: view() }]);
  assert.equal(well.code, 0);
  assert.match(well.out, /^c: all is well\n\n2 nodes, led by a in term 3, 2 shards, table version 2\n/);
  const movement = { from: 'b', to: 'a', handover: false, waiting: false };
  const movements = [
    {
      ...movement,
      shard: 0,
      progress: { bytesDone: 1e6, bytesTotal: 4e6, bytesPerSecond: 2e5, secondsLeft: 90 },
    },
    { ...movement, shard: 1, progress: { bytesDone: 0, bytesTotal: 11e6, secondsLeft: 90 } },
    { ...movement, shard: 2, to: 'c', progress: null },
  ];
  const moving = await run(context, [{ data: view({ movements }) }]);
  assert.match(
    moving.out,
    /\nb +a +2 +1\.0 of 15 MB +0\.2 MB\/s +1m30s +sending\nb +c +1 +- +- +- +queued\n$/,
  );
  const frozen = [{ data: view({ leader: null, frozen: true }) }];
  const ill = await run(context, frozen, 'status --json');
  assert.equal(ill.code, 3);
  assert.equal((JSON.parse(ill.out) as ClusterOverview).frozen, true);
  const shards = await run(context, frozen, 'shards');
  assert.match(shards.out, /\n1 +a +2 +b\n$/);
});

/** Runs `cluster wait` against these responses, of which the last repeats. A number is an HTTP status. */
async function wait(responses: readonly (ClusterOverview | number)[]): Promise<[number, string[]]> {
  const lines: string[] = [];
  let [asked, nowMs] = [0, 0];
  const ask = async () => {
    const next = responses[Math.min(asked++, responses.length - 1)];
    return typeof next === 'number'
      ? { status: next, json: { error: 'not ready' }, line: '' }
      : { status: 200, json: { data: next }, line: '' };
  };
  const after = (ms: number, run: () => void) => {
    nowMs += ms;
    setImmediate(run);
    return { cancel: () => undefined };
  };
  const clock = { nowMs: () => nowMs, monotonicMs: () => nowMs, after };
  const print = (text: string): void => void lines.push(text.trimEnd());
  return [await runWait(10_000, { client: { ask }, clock, out: print, error: print }), lines];
}

test('wait names each obstacle once, and ends only after the cluster has stayed ready', async () => {
  const withB = (changes: Partial<ClusterMemberView>) =>
    view({ members: [member('a'), member('b', changes)] });
  const moving = view({
    movements: [{ shard: 0, from: 'a', to: 'b', handover: false, waiting: false, progress: null }],
  });
  const oneVoter = view({ controlGroup: { id: 'g', term: 3, voters: ['a'] } });
  assert.deepEqual(
    await wait([503, view(), moving, moving, withB({ hasUnlistedData: true }), oneVoter, view()]),
    [
      0,
      [
        'Waiting: not ready',
        'Waiting: 1 shard transfer left',
        'Waiting: b has yet to pass on the samples that it stored without a quorum',
        'Waiting: The Raft group has 1 of 2 voters',
        'All nodes are up and all replicas are in sync: the next node may be stopped',
      ],
    ],
  );
  const stopped = withB({ state: 'left', maintenanceUntil: '2030-01-01T00:00:00.000Z' });
  const [code, lines] = await wait([view({ members: stopped.members, shards: [] })]);
  assert.equal(code, 3);
  assert.match(lines.at(-1) ?? '', /after waiting for 10s: b is down for maintenance/);
  assert.equal((await wait([503]))[0], 1);
  await assert.rejects(wait([401]), /authentication failed/);
});

test("nodes are described in the UI's words", async (context) => {
  const members = [
    member('a'),
    member('b', { state: 'suspect' }),
    member('c', { state: 'dead', status: 'draining' }),
    member('d', { state: 'left' }),
  ];
  const { out } = await run(context, [{ data: view({ members }) }], 'members');
  const rows = out
    .trimEnd()
    .split('\n')
    .map((line) => line.split(/ {2,}/));
  assert.deepEqual(
    rows.map(([id, state, , raft]) => `${id}: ${state}; ${raft}`),
    ['NODE: STATE; RAFT', 'a: up; leader', 'b: suspect; voter', 'c: down, draining; -', 'd: stopped; -'],
  );
});

test('each problem is printed with its remedy, and only errors of the cluster change the exit code', async (context) => {
  const problems = [{ node: 'b', code: 'disk_full', severity: 'error', message: 'No\u001b space' }] as const;
  const members = [
    member('a'),
    member('b'),
    member('c', { status: 'drained' }),
    member('d', { status: 'forgotten', state: 'left' }),
  ];
  const { code, out } = await run(context, [{ data: view({ problems, members }) }]);
  assert.equal(code, 0);
  assert.deepEqual(out.split('\n').slice(0, 4), [
    'c: 1 error, 1 warning',
    '  error (b): No  space [disk_full]',
    '    Free up space or fix the disk; no restart is needed.',
    '  warning: c is drained but still running, with no shards [node_drained]',
  ]);
  assert.match(out, /\n3 nodes, led by a/);
  assert.doesNotMatch(out, /forgotten/);
  const down = await run(context, [
    { data: view({ members: [member('a'), member('b', { state: 'dead' })] }) },
  ]);
  assert.equal(down.code, 3);
  const verdict = verdictOf({ view: view(), nowMs: 0, unseen: ['c'] });
  assert.match((await run(context, [{ data: view({ verdict }) }])).out, /c is down.*\n2 of 3 nodes/s);
});

test('a node is drained, and waited for', async (context) => {
  const draining = (shards: number, status = 'draining'): unknown => ({
    data: view({
      members: [member('b', { status })],
      shards: [0, 1].map((shard) => {
        const replicas = shard < shards ? ['b'] : ['a'];
        return { shard, owner: 'a', epoch: 1, holders: ['a'], replicas, inSync: ['a'] };
      }),
    }),
  });
  const change = { replicasToMove: 2, bytesToMove: 3_000, replicasWithoutRoom: 0, summary: 'Enough' };
  const responses = [
    { data: { nodesNeeded: 1, nodes: [], change } },
    204,
    draining(2),
    draining(1),
    draining(0, 'drained'),
  ];
  const drained = await run(context, responses, 'drain b --wait');
  assert.equal(drained.code, 0);
  assert.match(drained.error, /To move: 2 replicas, about 3.0 kB.\nEnough/);
  assert.deepEqual(drained.requests.slice(1, 3), ['POST /api/v1/cluster/drain?id=b', 'GET /api/v1/cluster']);
  assert.deepEqual(drained.out.split('\n').slice(1), [
    '2 shards left to transfer',
    '1 shard left to transfer',
    'b is drained: it can be stopped',
    '',
  ]);
  // A node of release 0.7.0 has no forecast.
  const other = [404, 204, draining(2, 'active')];
  const calledOff = await run(context, other, 'drain b --wait');
  assert.deepEqual([calledOff.code, calledOff.error], [1, 'torchring: b is active, not draining\n']);
  const refused = await run(context, [503], 'forget b');
  assert.deepEqual([refused.code, refused.out], [1, '']);
  const forgotten = await run(context, [204], 'forget b');
  assert.deepEqual(
    [forgotten.requests, forgotten.out],
    [['POST /api/v1/cluster/forget?id=b'], 'b is forgotten\n'],
  );
  const givenUp = await run(context, [204], 'forget b --yes');
  assert.deepEqual(givenUp.requests, ['POST /api/v1/cluster/forget?id=b&confirm=true']);
  assert.match(givenUp.out, /cluster gaps/);
});

test('a node that is starting, is not Torchring or is down gives exit code 1 and the reason', async (context) => {
  const starting = await run(context, [{ status: 'error', error: 'this node is starting' }]);
  assert.deepEqual([starting.code, starting.out], [1, '']);
  assert.equal(starting.error, 'torchring: this node is starting\n');
  assert.match((await run(context, [[]])).error, /is this a Torchring node/);
  const requestAt = (url: string) => run(context, [], 'status', () => url);
  const away = await requestAt(`http://127.0.0.1:${(await freePorts(1))[0]}`);
  assert.match(away.error, /^torchring: no response from http:\/\/127.0.0.1:\d+: .*connection refused/);
  assert.match((await requestAt('nonsense')).error, /no response from nonsense: .*scheme/);
});

test('a drain that leaves two voters says that a crash would cost the quorum', async (context) => {
  const drain = async (...remaining: string[]): Promise<string> => {
    const members = [member('b', { status: 'drained' }), ...remaining.map((id) => member(id))];
    const responses = [204, { data: view({ members }) }];
    return (await run(context, responses, 'drain b --wait')).out;
  };
  assert.match(await drain('a', 'c'), /lose their quorum if either crashes/);
  assert.doesNotMatch(await drain('a', 'c', 'd'), /quorum/);
});

test('HOST:PORT without a scheme means HTTP', async (context) => {
  const { code, requests } = await run(context, [{ data: view() }], 'status', (url) => new URL(url).host);
  assert.deepEqual([code, requests], [0, ['GET /api/v1/cluster']]);
});
