/** `npm run test:upgrade`: runs this checkout together with the last release, built from the git history. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import type { AlertView } from '../../src/alerts/rules/index.ts';
import { freePorts } from '../../src/lib/base/testing/ports.ts';
import { checkForeignNodeStaysOut } from '../cluster/foreign_node.ts';
import { currentProgram, type TestNode } from '../harness/node.ts';
import { memberFlags, TestNodes } from '../harness/nodes.ts';
import { assertSilenceExists, createSilence, fireAlert, startReceiver } from './alerting.ts';
import { installRelease, refusedRelease, release } from './release.ts';
import { Traffic } from './traffic.ts';

const run = promisify(execFile);
const program = installRelease();
const refusedProgram = installRelease(refusedRelease);

/** Each node leads in turn, so both versions send and receive Raft entries. */
async function rotateLeader(members: readonly TestNode[], traffic: Traffic): Promise<void> {
  for (const node of members) {
    await node.replicated(members.length);
    await node.waitFor(
      'leadership',
      async () => (await node.post(`/api/v1/cluster/transfer?id=${node.name}`)).ok,
    );
    const { queries } = traffic;
    await node.waitFor('more queries', () => traffic.queries >= queries + 40);
    await assertSilenceExists(node);
  }
}

async function activeAtOfHeld(node: TestNode): Promise<string | undefined> {
  let activeAt: string | undefined;
  await node.waitFor('the held alert', async () => {
    const { data } = (await (await node.get('/api/v1/alerts')).json()) as { data: { alerts: AlertView[] } };
    activeAt = data.alerts.find(({ labels }) => labels['alertname'] === 'Held')?.activeAt;
    return activeAt !== undefined;
  });
  return activeAt;
}

test(`three nodes upgrade from ${release.version} one at a time under writes and queries`, async (context) => {
  const traffic = new Traffic();
  context.after(() => traffic.stop());
  const nodes = new TestNodes(context);
  const { flag, received } = await startReceiver(context, nodes);
  nodes.file('rules.yml', 'groups: [{name: g, rules: [{alert: Always, expr: vector(1)}]}]\n');
  nodes.file(
    'prometheus.yml',
    'global: {evaluation_interval: 1s} # A comment.\nrule_files: [rules.yml, more.yml]\n',
  );
  // A second group of that name gets another key at the upgrade. Its alert fires once, and then only its state holds it.
  const held = { alert: 'Held', expr: 'absent(ALERTS{alertname="Held"})', keep_firing_for: '1h' };
  nodes.file('more.yml', JSON.stringify({ groups: [{ name: 'g', rules: [held] }] }));
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const members = await Promise.all(
    ['a', 'b', 'c'].map((name, index) =>
      nodes.start({
        name,
        program,
        flags: [...memberFlags(addresses, index), flag, '--web.enable-lifecycle'],
      }),
    ),
  );
  for (const node of members) await node.replicated(3);
  await createSilence(members[0] as TestNode);
  await members[0]?.waitFor('the first notifications', () => received.length > 1);
  const heldSince = await activeAtOfHeld(members[0] as TestNode);
  for (const node of members) traffic.add(node);
  await rotateLeader(members, traffic);

  for (const [index, old] of members.entries()) {
    process.stdout.write(`Upgrading ${old.name}\n`);
    await traffic.remove(old);
    assert.equal(await old.stop(), 0);
    const node = await nodes.start({ ...old.spec, program: currentProgram });
    members[index] = node;
    await node.ready();
    traffic.add(node);
    await rotateLeader(members, traffic);
    await fireAlert(node, 'Silenced');
    await fireAlert(node, `After_${node.name}`);
    await node.waitFor('a notification', () => received.includes(`firing After_${node.name}`));
    const isMixed = index < members.length - 1;
    await node.waitFor(
      `upgrade_pending is ${isMixed}`,
      async () => (await node.hasProblem('upgrade_pending')) === isMixed,
    );
    // Only upgraded nodes have direct streams to each other.
    await node.waitFor('worker streams', async () => (await node.metric('torchring_worker_lines')) === index);
    for (const command of [program, currentProgram]) {
      const status = [command, 'cluster', 'status', `--url=${members.at(-1)?.url}`];
      await node.waitFor('cluster status exits with 0', () => run(process.execPath, status).then(() => true));
    }
    for (const { url } of members) {
      const { stdout } = await run(process.execPath, [program, 'cluster', 'reload', `--url=${url}`]);
      assert.match(stdout, /^([abc] +reloaded +configuration [0-9a-f]+\n){3}$/);
    }
  }

  assert.equal(await activeAtOfHeld(members[0] as TestNode), heldSince);
  await traffic.stop();
  for (const node of members) await traffic.check(node);
  context.diagnostic(
    `${traffic.ledger.acknowledged} samples acknowledged, ${traffic.queries} queries checked`,
  );
  assert.deepEqual(traffic.failures, []);
  const history = members
    .flatMap((node) => node.logLines())
    .filter((line) => /leader|quorum|notif/i.test(line));
  const expected = ['firing Always', 'firing Held', 'firing After_a', 'firing After_b', 'firing After_c'];
  assert.deepEqual(received.toSorted(), expected.sort(), [received.join(', '), ...history.sort()].join('\n'));
  assert.deepEqual(
    members.flatMap((node) => node.logLines()).filter((line) => /level\W+error/i.test(line)),
    [],
  );
});

test(`a separate ${release.version} node at a dead member's address stays out`, async (context) => {
  await checkForeignNodeStaysOut(context, program, 'c');
});

const refusalAt = async (node: TestNode): Promise<string> =>
  (await node.view()).problems?.find(({ code }) => code === 'outdated_node')?.message ?? '';

test(`a ${release.version} node cannot join an upgraded cluster, even one that has restarted without its quorum`, async (context) => {
  const nodes = new TestNodes(context);
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const [a, b] = (await Promise.all(
    ['a', 'b'].map((name, index) => nodes.start({ name, flags: memberFlags(addresses.slice(0, 2), index) })),
  )) as [TestNode, TestNode];
  await a.replicated(2);
  await Promise.all([a.kill(), b.kill()]);
  const alone = await nodes.start(a.spec);
  await nodes.start({ name: 'old', program, flags: memberFlags(addresses, 2) });
  await alone.waitFor('the refusal', async () => /old runs an older release/.test(await refusalAt(alone)));
  assert.ok((await alone.view()).members.every(({ id }) => id !== 'old'));
});

test(`running ${refusedRelease.version} nodes are refused, and upgrade all at once`, async (context) => {
  const nodes = new TestNodes(context);
  const { flag } = await startReceiver(context, nodes);
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const [a, b, c] = (await Promise.all(
    ['a', 'b', 'c'].map((name, index) =>
      nodes.start({ name, program: refusedProgram, flags: [...memberFlags(addresses, index), flag] }),
    ),
  )) as [TestNode, TestNode, TestNode];
  await a.replicated(3);
  await createSilence(a);
  const upgrade = (old: TestNode): Promise<TestNode> => nodes.start({ ...old.spec, program: currentProgram });

  await a.stop();
  const first = await upgrade(a);
  await first.waitFor('the refusal', async () =>
    /runs release 0\.2\.0 or older.* to 0\.3\.0 first, or stop all nodes/.test(await refusalAt(first)),
  );
  await b.waitFor('the others go on without it', async () => {
    const { members, leader } = await b.view();
    return (
      leader !== null &&
      members.some(({ id, state, shards }) => id === 'a' && state !== 'alive' && shards === 0)
    );
  });

  await Promise.all([first, b, c].map((node) => node.stop()));
  for (const node of await Promise.all([a, b, c].map(upgrade))) {
    await node.replicated(3);
    await assertSilenceExists(node);
    await node.waitFor('the new cluster version', async () => !(await node.hasProblem('upgrade_pending')));
  }
});
