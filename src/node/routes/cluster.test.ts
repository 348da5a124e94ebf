import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ProposalError, proposalErrorCodes, setMaintenance } from '../../cluster/index.ts';
import { prometheusServer } from '../../server/api/testing/fake_backend.ts';
import { clusterRoutes } from './cluster.ts';

function fakeNode(onChange: (change: unknown) => void): never {
  const change = async (...args: unknown[]): Promise<void> => {
    if (args[0] === 'x') throw new ProposalError(proposalErrorCodes.refused, 'the cluster has no member x');
    onChange(args);
  };
  const cluster = {
    admin: { setMember: change, transferLeadership: change },
    raft: { propose: change },
    members: { committed: () => [{ id: 'a', status: 'active' }] },
  };
  const status = { view: async () => ({ name: 'c', leader: null }) };
  return { clock: { nowMs: () => 1_000 }, services: () => ({ cluster, status }) } as never;
}

const serverOf = (changes: unknown[]) =>
  prometheusServer(
    {},
    {
      registerRoutes: (api) =>
        clusterRoutes(
          api,
          fakeNode((one) => changes.push(one)),
        ),
    },
  );

test('GET /api/v1/cluster answers success', async () => {
  const { app } = await serverOf([]);
  const { statusCode, body, headers } = await app.inject('/api/v1/cluster');
  assert.equal(`${statusCode} ${body}`, '200 {"status":"success","data":{"name":"c","leader":null}}');
  assert.deepEqual([headers['content-type'], headers['vary']], ['application/json', 'Origin']);
});

test('cluster changes are passed on, and refusals and missing IDs are reported', async () => {
  const calls: unknown[] = [];
  const { app } = await serverOf(calls);
  const post = async (url: string): Promise<string> => {
    const { statusCode, body } = await app.inject({ method: 'POST', url: `/api/v1/cluster/${url}` });
    return `${statusCode} ${body}`;
  };
  assert.equal(await post('drain?id=a'), '204 ');
  assert.equal(await post('forget?id=b&confirm=true'), '204 ');
  assert.deepEqual(calls, [
    ['a', 'draining', false],
    ['b', 'forgotten', true],
  ]);
  const error = (text: string): string => `400 {"status":"error","errorType":"bad_data","error":"${text}"}`;
  assert.equal(await post('undrain?id=x'), error('the cluster has no member x'));
  assert.equal(await post('undrain'), error('no id parameter provided'));
  assert.equal(await post('maintenance?id=a&for=2h'), '204 ');
  assert.deepEqual(calls.at(-1), [setMaintenance('a', 7_201_000)]);
  for (const time of ['', 'soon', '-1h', '31d'])
    assert.match(await post(`maintenance?id=a&for=${time}`), /^400 .*at most 30d/);
});
