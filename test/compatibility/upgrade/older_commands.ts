/** The bulk commands of the earlier releases, against a cluster of this checkout that has split its shards. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { currentProgram } from '../../harness/node.ts';
import { TestNodes, testDirectory } from '../../harness/nodes.ts';
import { runCommand } from './fixture.ts';
import { installRelease } from './release.ts';

const firstSeconds = (Math.floor(Date.now() / 86_400_000) - 4) * 86_400;
const linesOf = (metric: string): string[] =>
  Array.from(
    { length: 160 },
    (_, i) => `${metric}{instance="i${i >> 2}",job="j"} ${i} ${firstSeconds + (i % 4) * 40_000}`,
  );

export function testOlderCommands(older: { readonly version: string; readonly commit: string }): void {
  test(`${older.version} imports, exports, backs up and restores after two splits`, async (context) => {
    const [program, nodes, directory] = [
      installRelease(older),
      new TestNodes(context),
      testDirectory(context),
    ];
    const node = await nodes.start({ name: 'a', flags: ['--cluster.shards=2', '--web.enable-admin-api'] });
    await node.ready();
    const run = (...words: string[]) => runCommand(program, node, ...words);
    const importMetric = (metric: string) =>
      run('import', 'openmetrics', nodes.file(`${metric}.txt`, `${linesOf(metric).join('\n')}\n# EOF\n`));
    const exported = async (): Promise<string[]> => {
      await run('export', `--output=${join(directory, 'export.txt')}`);
      const lines = readFileSync(join(directory, 'export.txt'), 'utf8').split('\n');
      return lines
        .filter((line) => /^\w/.test(line))
        .map((line) => line.replace(/\.0+$/, ''))
        .sort();
    };
    const [backups, all] = [join(directory, 'backups'), ['before', 'after'].flatMap(linesOf).sort()];

    await importMetric('before');
    await run('backup', backups);
    for (const shards of [4, 8])
      await node.waitFor(
        `${shards} shards`,
        async () => (await node.post(`/api/v1/cluster/split?shards=${shards}`)).ok,
      );
    await importMetric('after');
    assert.deepEqual(await exported(), all);
    await run('backup', backups);
    const policy = nodes.file('policy.yml', `retention: [{match: '{job="j"}', time: 1d}]`);
    assert.match(await run('check', 'policy', policy), /\b80 series/);
    for (const restoring of [program, currentProgram]) {
      assert.ok((await node.post('/api/v1/admin/tsdb/delete_series?match[]={job="j"}')).ok);
      assert.deepEqual(await exported(), []);
      await runCommand(restoring, node, 'restore', backups);
      assert.deepEqual(await exported(), all);
    }
  });
}
