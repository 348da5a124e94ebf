/** Series deleted while a node is down do not come back with it. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { until } from '../../src/lib/base/testing/until.ts';
import { allCopied, untilUp } from '../scenario/main_job.ts';
import { ProcessCluster } from '../scenario/process_cluster.ts';
import { samplesSince, write } from './client.ts';
import { Ledger } from './ledger.ts';

const startMs = Date.now();
let cluster: ProcessCluster;

before(async () => {
  cluster = await ProcessCluster.start(3, 3, { flags: ['--web.enable-admin-api'] });
});

after(() => cluster.close());

test('series deleted while a node is down do not come back with it', async () => {
  try {
    const [first, second, away] = cluster.nodes;
    assert.ok(first !== undefined && second !== undefined && away !== undefined);
    await untilUp(cluster);
    await allCopied(cluster);
    assert.equal(await write(first.url, new Ledger().next('sender', Date.now()).batch), 204);
    await away.kill();
    await until('the series are deleted', async () => {
      const path = '/api/v1/admin/tsdb/delete_series?match[]=ledger';
      const response = await fetch(`${first.url}${path}`, { method: 'POST' });
      if (response.status !== 204) throw new Error(await response.text());
      return true;
    });
    await away.start();
    await until('it is there again', async () =>
      (await fetch(`${away.url}/-/ready`)).ok ? true : undefined,
    );
    await allCopied(cluster);
    // Now its own replicas serve the query.
    await first.kill();
    await until('nothing of them is left', async () => {
      const left = await samplesSince(away.url, 'ledger', startMs);
      if (typeof left === 'string') throw new Error(left);
      assert.deepEqual(left, []);
      return true;
    });
  } catch (error) {
    process.stderr.write(`${cluster.logs()}\n`);
    throw error;
  }
});
