/** Runs the commands of docs/tutorial.md in a shell, on free ports. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { freePortRange, freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until, waitMs } from '../../../src/lib/base/testing/until.ts';
import { query } from '../../harness/api.ts';
import { Child } from '../../harness/child.ts';
import { TestNodes } from '../../harness/nodes.ts';

const root = join(import.meta.dirname, '../../..');
const tutorial = readFileSync(join(root, 'docs/tutorial.md'), 'utf8');

test('the tutorial has under 800 words', () => assert.ok(tutorial.split(/\s+/).length < 800));

test('the tutorial leads from an app to a page, and its files run on other nodes', async (context) => {
  const [nodes, basePort, [app, pager, heartbeat]] = [
    new TestNodes(),
    await freePortRange(),
    await freePorts(3),
  ];
  let beats = 0;
  // At first like a receiver with a wrong URL.
  let heartbeatStatus = 404;
  const service = createServer((_, response) => {
    beats++;
    response.writeHead(heartbeatStatus).end();
  });
  service.listen(heartbeat, '127.0.0.1');
  const data = join(nodes.directory, 'data');
  const blocks = Array.from(tutorial.matchAll(/^```sh\n(.*?)^```/gms), ([, block = '']) =>
    block
      .replace(/808[01]/g, (port) => String(port === '8080' ? app : pager))
      .replace(/^torchring (query|status).*/gm, `$& --url=localhost:${basePort}`)
      .replace(
        /^torchring local.*/,
        `exec $& --base-port=${basePort} --workers=1 --heartbeat=http://127.0.0.1:${heartbeat}`,
      ),
  );
  const environment = { PATH: `${root}/bin:${dirname(process.execPath)}:${process.env['PATH']}` };
  const shell = spawn('bash', {
    cwd: nodes.directory,
    env: { ...process.env, ...environment },
    detached: true,
  });
  const words = ['-c', `cd "$0"; ${blocks.splice(1, 1)}`, nodes.directory];
  const local = new Child('local', words, join(nodes.directory, 'local.log'), {
    executable: 'bash',
    environment,
  });
  let output = '';
  for (const stream of [shell.stdout, shell.stderr])
    stream.on('data', (text) => {
      output += text;
    });
  context.after(async () => {
    process.kill(-Number(shell.pid));
    await local.stop();
    await nodes.close();
    service.close();
  });
  const see = (pattern: RegExp, withinMs = waitMs) =>
    until(String(pattern), () => pattern.test(output + local.logTail()), { withinMs }).catch(() =>
      assert.match(output + local.logTail(), pattern),
    );
  const next = () => shell.stdin.write(blocks.shift() ?? assert.fail('no command is left'));
  const url = `http://127.0.0.1:${basePort}`;
  const holds = (expr: string, at = url) => until(expr, async () => (await query(at, expr)).data?.result[0]);

  next();
  local.start();
  await see(/Torchring is up: 3 nodes/);
  await see(/Notifications to the receiver .*torchring-heartbeat.* fail: .*404/);
  heartbeatStatus = 200;
  await holds('sum(up) == 5 and on () rate(orders_total[1m])');
  next();
  await see(/job="app"\} => [\d.]+ @/);
  next();
  await see(/Applied the new configuration/);
  await see(/\[FIRING\] Fewer than 10 orders a second/);
  next();
  await see(
    /\[FIRING\] app at localhost:\d+ is down.*\nOpen alert: http:\S+\/alert\?at=\d+&l.alertname=AppDown/,
  );
  next();
  await see(/\[RESOLVED\] app at/);
  assert.doesNotMatch(output, /demonstration|Watchdog/);
  await see(/No receiver is reported as failing/);
  const beatsBeforeKill = beats;
  output = '';
  next();
  await see(/job="app"\} => \d\d @/);
  assert.doesNotMatch(output, /Warning/);
  await holds('torchring_cluster_problem{code="node_down"}');
  next();
  await see(/node-3 is down/);
  assert.deepEqual(blocks, []);

  writeFileSync(join(data, 'rules/typo.yaml'), 'groups:\n  - name: a\n\trules: []\n');
  await see(/Your edit is not applied: \S+typo.yaml: line 3: .* tab/);
  writeFileSync(join(data, 'rules/typo.yaml'), '');
  writeFileSync(join(data, 'targets/node.yml'), '- targets: [a');
  await see(/Service discovery \(file\) failed: \S+node.yml/);
  writeFileSync(join(data, 'targets/node.yml'), '[]');
  await see(/Service discovery works again/);
  await until('the heartbeat goes on', () => beats > beatsBeforeKill);
  const runInline = async (name: string, at: string | undefined) => {
    const [, command] = RegExp(`\`(torchring ${name}.*?)( --url=.*?)?\``).exec(tutorial) ?? assert.fail(name);
    shell.stdin.write(`${command} --url=${at}; echo "${name} exits with $?"\n`);
    await see(RegExp(`${name} exits with`));
    assert.match(output, RegExp(`${name} exits with 0`));
  };
  await runInline('backup', url);
  assert.equal(await local.stop(), 0);

  // The harness supplies the addresses, since one machine stands in for three.
  const [command = ''] = /torchring node --.*?```/s.exec(tutorial) ?? [];
  const others = await nodes.addCluster(3, (index) => ({
    flags: (command.match(/--(?!cluster\.join)\S+/g) ?? []).map((flag) =>
      flag.replace('file=', `file=${nodes.directory}/`).replace('$(hostname)', `host-${'abc'[index]}`),
    ),
  }));
  for (const name of [
    'prometheus.yml',
    'rules',
    'alertmanager.yml',
    'torchring.tmpl',
    'targets',
    'cluster.secret',
  ])
    cpSync(join(data, name), join(nodes.directory, name), { recursive: true });
  nodes.file('targets/torchring.yml', `- targets: [${others.map(({ address }) => address).join(', ')}]`);
  output = '';
  await Promise.all(others.map((node) => node.restart()));
  await holds('sum(up{job=~"app|torchring"}) == 4', others[0]?.url);
  await see(/\[FIRING\] Fewer than 10 orders a second/);
  await runInline('restore', others[0]?.url);
  await holds(`count_over_time(up{instance="localhost:${basePort}"}[1h])`, others[0]?.url);
  await runInline('cluster reload', others[0]?.url);
  await others[2]?.kill();
  // The alert waits for two minutes.
  await see(/\[FIRING\] Torchring node host-c is down/, 300_000);
});
