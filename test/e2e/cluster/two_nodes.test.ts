/**
 * Two nodes, of which one dies: the cluster has no quorum any more, and the other scrapes, stores and answers for both until it is
 * back. Then everything is where it belongs, and complete at both.
 */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { until } from '../../../src/lib/base/testing/until.ts';
import { cluster as clusterView, query } from '../../harness/api.ts';
import { spreadTargets } from '../node/main_job.ts';
import { ProcessCluster } from '../node/process_cluster.ts';

let cluster: ProcessCluster;

before(async () => {
  cluster = await ProcessCluster.start(2, 2);
});

after(() => cluster.close());

/** Targets with a sample that is newer. */
async function freshTargets(url: string, sinceSeconds: number): Promise<number> {
  const response = await query(url, `count(timestamp(up{job="spread"}) > ${sinceSeconds})`);
  return Number(response.data?.result[0]?.value[1] ?? 0);
}

/** How many targets were scraped between the two times, and whether the result claims to know of all. */
async function scrapedAlone(
  url: string,
  sinceSeconds: number,
  atSeconds: number,
): Promise<{ readonly targets: number; readonly isComplete: boolean }> {
  const range = `${Math.round((atSeconds - sinceSeconds) * 1000)}ms`;
  const response = await query(url, `count(count_over_time(up{job="spread"}[${range}]))`, atSeconds).catch(
    () => undefined,
  );
  const targets = Number(response?.data?.result[0]?.value[1] ?? 0);
  return { targets, isComplete: response?.status === 'success' && response.warnings === undefined };
}

/** Undefined when the result says that it lacks something. */
async function scrapes(url: string, atSeconds: number): Promise<number | undefined> {
  const response = await query(url, 'sum(count_over_time(up{job="spread"}[5m]))', atSeconds);
  if (response.status !== 'success' || response.warnings !== undefined) return undefined;
  return Number(response.data.result[0]?.value[1] ?? 0);
}

/** The survivor has every shard, so only a client that refuses all doubt gets an error. */
async function allOrNothing(url: string): Promise<void> {
  for (const path of [
    'query?query=up',
    'series?match[]=up',
    'query_exemplars?query=up',
    'labels?',
    'label/job/values?',
  ]) {
    const statusOf = async (wish: string): Promise<number> =>
      (await fetch(`${url}/api/v1/${path}&partial_response=${wish}`)).status;
    assert.deepEqual(
      await Promise.all(['', 'true', 'false', 'never'].map(statusOf)),
      [200, 200, 503, 400],
      path,
    );
  }
}

/** An alert that begins while the cluster has no quorum is paged all the same. */
async function pagedAlone(url: string): Promise<void> {
  const [exporter] = cluster.exporters;
  await exporter?.stop();
  await until('a page without a majority', async () =>
    (await cluster.received()).length > 0 ? true : undefined,
  );
  const { leader, notifier } = await clusterView(url);
  assert.deepEqual([leader, notifier], [null, 'node-1']);
}

test('the survivor of two takes over everything, and gives it back', async (context) => {
  try {
    const [first, second] = cluster.nodes;
    assert.ok(first !== undefined && second !== undefined);
    for (const { url } of [first, second]) {
      await until('all targets are scraped', async () =>
        (await freshTargets(url, Date.now() / 1000 - 4)) === spreadTargets ? true : undefined,
      );
    }
    await until('both have every shard', async () => {
      const { shards, movements } = await clusterView(first.url);
      return shards.every(({ inSync }) => inSync.length === 2) && movements.length === 0;
    });
    const killedMs = performance.now();
    await second.kill();
    // It has a copy of everything, and yet the other may be alive and store without it.
    const takenOverSeconds = await until('a warning of what it may lack', async () => {
      const { warnings } = await query(first.url, 'count(up)');
      return /node-2 is down/.test(String(warnings)) ? Date.now() / 1000 : undefined;
    });
    await until('the survivor scrapes everything', async () => {
      const { leader } = await clusterView(first.url);
      const fresh = await freshTargets(first.url, takenOverSeconds);
      return leader === null && fresh === spreadTargets ? true : undefined;
    });
    context.diagnostic(`taken over after ${Math.round(performance.now() - killedMs)} ms`);
    await allOrNothing(first.url);
    await pagedAlone(first.url);
    const aloneSeconds = Date.now() / 1000;
    await second.start();
    // What was scraped alone has to be in the answers of both, or they say that they lack something.
    const backMs = performance.now();
    await until('equal and complete answers at both', async () => {
      const responses = await Promise.all(
        [first, second].map(({ url }) => scrapedAlone(url, takenOverSeconds, aloneSeconds)),
      );
      for (const { targets, isComplete } of responses) if (isComplete) assert.equal(targets, spreadTargets);
      const { leader, members } = await clusterView(first.url);
      if (leader === null || members.some(({ shards }) => shards === 0)) return undefined;
      const [one, other] = await Promise.all([first, second].map(({ url }) => scrapes(url, aloneSeconds)));
      return one !== undefined && one === other ? true : undefined;
    });
    assert.equal((await cluster.received()).length, 1, 'the next leader knows what was paged');
    context.diagnostic(`all is there at both after ${Math.round(performance.now() - backMs)} ms`);
  } catch (error) {
    process.stderr.write(`${cluster.logs()}\n`);
    throw error;
  }
});
