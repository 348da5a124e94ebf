/** `second_path.test.ts` runs these tests. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { type TestContext, test } from 'node:test';
import { sha256 } from '../../../src/server/access/tokens.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { hasOwnNetwork } from '../../stress/replication/network.ts';
import { silence } from './requests.ts';

assert.ok(hasOwnNetwork, 'these tests add an address to the network; run second_path.test.ts');
const outside = '192.0.2.1';
execFileSync('ip', ['address', 'add', `${outside}/32`, 'dev', 'lo']);

const prefixes = ['/alertmanager', '/mimir/alertmanager'];

async function start(context: TestContext, flags: (nodes: TestNodes) => string[]) {
  const nodes = new TestNodes(context);
  const routing = nodes.file('alertmanager.yml', 'route: {receiver: none}\nreceivers: [{name: none}]\n');
  const common = ['--web.listen-address=0.0.0.0:9090', `--alertmanager.config.file=${routing}`];
  const node = await nodes.start({ name: 'node', flags: [...common, ...flags(nodes)] });
  await node.waitFor('leads', async () => (await node.get('/alertmanager/api/v2/alerts')).ok);
}

async function post(url: string, headers: object = {}): Promise<string> {
  const body = JSON.stringify(silence({ alertname: 'A' }));
  const response = await fetch(url, {
    method: 'POST',
    body,
    headers: { 'content-type': 'application/json', ...headers },
  });
  return `${response.status} ${await response.text()}`;
}

test('with the Alertmanager port on loopback, the main port serves its API only there, or to a user', async (context) => {
  const access = `{anonymous: admin, users: [{name: ann, token_sha256: ${sha256('secret')}, role: responder}]}`;
  await start(context, (nodes) => [
    '--alertmanager.listen-address=localhost:9093',
    `--web.access.file=${nodes.file('access.yml', access)}`,
  ]);
  for (const prefix of prefixes) {
    const url = `http://${outside}:9090${prefix}/api/v2/silences`;
    assert.match(await post(url), /^403 --alertmanager.listen-address limits/);
    assert.equal((await fetch(url)).status, 403);
    assert.match(await post(url, { authorization: 'Bearer secret' }), /^200/);
    assert.match(await post(url.replace(outside, '127.0.0.1')), /^200/);
    assert.match(await post(`http://127.0.0.1:9090${prefix}/-/reload`), /^403 Lifecycle API is not enabled/);
  }
  assert.match(await post('http://localhost:9093/-/reload'), /^200/);
  assert.equal((await fetch(`http://${outside}:9090/api/v1/labels`)).status, 200);
});

for (const host of ['0.0.0.0', outside])
  test(`with the Alertmanager port on ${host} and the lifecycle API, the second path is open`, async (context) => {
    await start(context, () => [`--alertmanager.listen-address=${host}:9093`, '--web.enable-lifecycle']);
    for (const prefix of prefixes)
      for (const path of ['/api/v2/silences', '/-/reload'])
        assert.match(await post(`http://${outside}:9090${prefix}${path}`), /^200/);
  });
