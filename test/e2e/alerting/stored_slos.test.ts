/** An SLO as one stored thing, through the commands of docs/use/slos.md. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { runCli } from '../../../src/cli/cli.ts';
import { TestNodes } from '../../harness/nodes.ts';
import { writeMetric } from '../access/requests.ts';

const slo = (labels: string, errors = 'orders_total{code="500"}'): string => `version: prometheus/v1
service: shop
labels: {${labels}}
slos:
  - name: orders
    description: Orders succeed
    objective: 99.9
    sli:
      events:
        error_query: sum(rate(${errors}[{{.window}}])) or vector(0)
        total_query: sum(rate(orders_total[{{.window}}]))
    alerting: {name: Burn}`;

test('an SLO is fetched, changed, restored and deleted as a whole, and its mistakes are named', async (context) => {
  const nodes = new TestNodes(context);
  const flags = ['--web.enable-rules-api', '--web.enable-admin-api', '--storage.tsdb.retention.time=30d'];
  const node = await nodes.start({ name: 'n', flags });
  await node.ready();
  await writeMetric(node, {}, 'orders_total', 1);
  const run = async (line: string, code = 0): Promise<string> => {
    const printed: string[] = [];
    const out = (text: string): void => void printed.push(text);
    assert.equal(
      await runCli([...line.split(' '), `--url=${node.url}`], { out, error: out }),
      code,
      printed.join(''),
    );
    return printed.join('');
  };
  const typo = nodes.file('prod.yml', slo('env: test', 'erors_total'));
  for (const line of [`rules preview ${typo} --since=1h`, `slos load ${typo}`, 'slos list'])
    assert.deepEqual(
      (await run(line)).match(/\w+, which does not exist/g),
      ['erors_total, which does not exist'],
      line,
    );
  assert.match(await run(`slos load ${typo} --tenant=eu`, 1), /tenants section/);
  assert.match(
    await run(`rules load ${nodes.file('prod.yml', slo('env: prod'))}`),
    /replaced one with the label env=test/,
  );
  await run(`slos load ${nodes.file('staging.yml', slo(''))}`);
  await node.waitFor('the ambiguity', () => node.hasProblem('slo_ambiguous'));
  await run(`slos load ${nodes.file('staging.yml', slo('env: staging'))}`);
  assert.match(await run('slos list'), /\nprod +shop-orders +api +- +env=prod\nstaging .*env=staging\n$/);

  await run(`rules load ${nodes.file('copy.yml', await run('rules get prod'))}`);
  await run(`backup ${join(nodes.directory, 'backup')}`);
  await run('slos delete prod shop-orders');
  assert.doesNotMatch(await run('rules list'), /prod/);
  await run(`restore ${join(nodes.directory, 'backup')}`);
  assert.deepEqual(parse(await run('slos get prod shop-orders')), parse(slo('env: prod')));

  const url = `${node.url}/api/v1/slos/prod`;
  const current = async () => ({ 'if-match': (await fetch(`${url}/shop-orders`)).headers.get('etag') ?? '' });
  const headers = await current();
  const statuses: number[] = [];
  for (const objective of ['0.9', '99', '95'])
    statuses.push(
      (await fetch(url, { method: 'POST', headers, body: slo('env: prod').replace('99.9', objective) }))
        .status,
    );
  assert.match(await run('slos get prod shop-orders'), /objective: 99\n/);
  for (const condition of [headers, await current()])
    statuses.push((await fetch(`${url}/shop-orders`, { method: 'DELETE', headers: condition })).status);
  assert.deepEqual(statuses, [400, 200, 412, 412, 200]);
  assert.doesNotMatch(await run('rules list'), /prod/);

  await run('rules delete staging slo-budget-shop-orders sloth_slo_info');
  assert.match(await run('slos get staging shop-orders', 1), /has no source/);
});
