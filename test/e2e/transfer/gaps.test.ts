/** Handles a lost disk as an operator would, with the real commands. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { until } from '../../../src/lib/base/testing/until.ts';
import type { GapView } from '../../../src/server/api/index.ts';
import { startCluster, testDirectory } from '../../harness/nodes.ts';
import { connect, hourMs, json, someSeries, writeAll } from './samples.ts';

const program = fileURLToPath(new URL('../../../bin/torchring', import.meta.url));

test('a lost disk is listed as a gap, which shrinks with a restore and warns until it is accepted', async (context) => {
  const config = join(testDirectory(context), 'prometheus.yml');
  writeFileSync(config, '{}');
  const flags = [
    '--workers=1',
    '--web.enable-admin-api',
    '--cluster.shards=6',
    '--cluster.replication-factor=1',
  ];
  const [first, , lost] = await startCluster(context, 3, config, flags);
  assert.ok(first && lost);
  const run = (code: number, ...words: string[]): string => {
    const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...words, `--url=${first.url}`]);
    assert.equal(status, code, `${stdout}${stderr}`);
    return `${stdout}${stderr}`;
  };
  const nowMs = Date.now();
  const count = (timeMs: number) =>
    json<{ warnings?: string[]; data: { result: { value: [number, string] }[] } }>(
      `${first.url}/api/v1/query?query=count(m2)&time=${timeMs / 1000}`,
    );
  const shape = { targets: 30, metrics: 3, fromMs: nowMs - 2 * hourMs, toMs: nowMs, stepMs: 60_000 };
  await writeAll(await connect(context, [first]), someSeries(shape));
  const backup = testDirectory(context);
  run(0, 'backup', backup);
  assert.equal(run(0, 'cluster', 'gaps'), 'No gaps\n');

  await lost.kill();
  rmSync(lost.data, { recursive: true });
  lost.start();
  await until('the status shows the loss', async () => (await first.hasProblem('data_lost')) || undefined);
  assert.match(
    run(3, 'cluster', 'gaps'),
    /^\w{8} {2}node \S+ lost samples with the data directory \[disk_lost\]\n {2}Time: +before /,
  );
  assert.match(String((await count(nowMs - hourMs)).warnings), /lost samples/);

  run(0, 'restore', backup);
  const { warnings, data } = await count(nowMs - hourMs);
  assert.deepEqual([warnings, data.result[0]?.value[1]], [undefined, '30']);
  const [rest] = (await json<{ data: GapView[] }>(`${first.url}/api/v1/cluster/gaps`)).data;
  assert.ok(rest && rest.minTime > nowMs);
  assert.match(String((await count(Date.now())).warnings), new RegExp(`see gap ${rest.id}$`));

  assert.match(run(1, 'cluster', 'gaps', '--accept', 'nothing'), /there is no gap nothing/);
  run(0, 'cluster', 'gaps', '--accept', rest.id);
  await until('the warning ends', async () => (await count(Date.now())).warnings === undefined || undefined);
  run(0, 'backup', backup);
});
