/** The compose cluster through scaling, crashes, a partition and restarts. Prints a table of gaps and failover times. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cluster, query, targets } from '../harness/api.ts';
import { ComposeProject } from './compose_project.ts';
import { Experiment, nodeNames, targetNames } from './experiment.ts';
import { preparePartitions, whileCutOff } from './partition.ts';
import { eventually } from './wait.ts';

test('the compose cluster loses nothing and pages once', async (context) => {
  const project = await ComposeProject.create(context);
  if (project === undefined) return;
  const experiment = new Experiment(project);
  const { writer } = experiment;
  await preparePartitions(project);
  await project.start();
  await project.withLogs(() => project.settled(3));
  await writer.writeEveryShard(project.url);

  const leader = async () => (await project.settled(3)).leader ?? '';
  const follower = async () => {
    const leading = await leader();
    return nodeNames(3).find((node) => node !== leading) ?? '';
  };
  const slots = async () =>
    (await project.compose('exec', 'drainer', 'sh', '-c', 'cd /cluster && ls -d */data')).trim().split('\n');

  /** Waits until the others have a leader and have scraped all targets; they must return all samples and send a page. */
  const withoutNode = async (node: string, remove?: () => Promise<unknown>) => {
    const url = await project.urlOf(nodeNames(3).find((other) => other !== node) ?? '');
    await remove?.();
    const sinceMs = Date.now();
    await experiment.timeFailover(() =>
      eventually(`the failover from ${node}`, async () => {
        const view = await cluster(url);
        if (view.leader === null || view.leader === node || view.shards.some(({ owner }) => owner === node))
          return undefined;
        const scraped = (await targets(url)).filter(({ lastScrape }) => Date.parse(lastScrape) > sinceMs);
        return scraped.length > targetNames.length || undefined;
      }),
    );
    await writer.assertComplete(project.url);
    await experiment.page();
  };

  const killAndRestart = async (node: string, whileDown?: () => Promise<unknown>) => {
    await withoutNode(node, () => project.container(node).kill());
    await whileDown?.();
    await project.container(node).start();
  };

  const steps: [name: string, nodes: number, fault: () => Promise<unknown>][] = [
    [
      'no fault',
      3,
      async () => {
        const fromMs = Date.now();
        const recent = await eventually('five scrapes of every target', async () => {
          const { scrapes } = await experiment.observations();
          const lists = targetNames.map((name) => (scrapes[name] ?? []).filter(({ atMs }) => atMs > fromMs));
          return lists.every(({ length }) => length >= 5) ? lists : undefined;
        });
        const scrapesMax = (Date.now() - fromMs) / 1000 + 2;
        for (const scrapes of recent) {
          assert.equal(new Set(scrapes.map(({ from }) => from)).size, 1, 'one node scrapes a target');
          assert.ok(scrapes.length <= scrapesMax, 'once per interval');
        }
        assert.equal(new Set(recent.flat().map(({ from }) => from)).size, 3, 'every node scrapes');
      },
    ],
    ['scale from 3 to 5', 5, () => project.compose('up', '-d', '--scale', 'node=5')],
    [
      'scale from 5 to 3',
      3,
      async () => {
        const { shards } = await cluster(project.url);
        const doomed = shards.filter(({ inSync }) => inSync.every((node) => !nodeNames(3).includes(node)));
        context.diagnostic(`${doomed.length} shards have both replicas on the removed nodes`);
        await project.compose('up', '-d', '--scale', 'node=3');
        await experiment.timeFailover(() => writer.assertComplete(project.url));
        await project.settled(3);
        assert.deepEqual(await slots(), ['node-1/data', 'node-2/data', 'node-3/data']);
      },
    ],
    ['SIGKILL of an owner', 3, async () => killAndRestart(await follower())],
    ['SIGKILL of the alert leader', 3, async () => killAndRestart(await leader())],
    [
      'pause of the leader',
      3,
      async () => {
        const node = await leader();
        await withoutNode(node, () => project.container(node).pause());
        await project.container(node).unpause();
      },
    ],
    [
      'partition of the leader',
      3,
      async () => {
        const node = await leader();
        await whileCutOff(project, node, async () => {
          await withoutNode(node);
          await eventually('a warning from the minority', async () => {
            const { warnings } = await query(await project.urlOf(node), 'count(ledger)');
            return warnings?.find((warning) => warning.startsWith('incomplete answer:'));
          });
        });
      },
    ],
    [
      'rolling restart',
      3,
      async () => {
        for (const node of nodeNames(3)) {
          await project.container(node).restart();
          await eventually(
            `${node} in sync`,
            async () => (await fetch(`${await project.urlOf(node)}/-/in-sync`)).ok || undefined,
          );
        }
      },
    ],
    [
      'lost volume',
      3,
      async () => {
        const node = await follower();
        await killAndRestart(node, () =>
          project.compose('exec', 'drainer', 'rm', '-r', `/cluster/${node}/data`),
        );
      },
    ],
    ['removed nodes return', 5, () => project.compose('up', '-d', '--scale', 'node=5')],
    [
      'down with 5, up with 3',
      3,
      async () => {
        // The observer stays, because it holds the record.
        await project.compose('down', 'node', 'proxy', 'drainer');
        await project.compose('up', '-d');
        await experiment.timeFailover(() => writer.assertComplete(project.url));
      },
    ],
  ];

  const writing = new AbortController();
  const written = writer.keepWriting(project.url, writing.signal);
  try {
    for (const [name, nodes, fault] of steps) {
      let hasPassed = false;
      await context.test(name, async () => {
        await experiment.step(name, nodes, fault);
        hasPassed = true;
      });
      // The following steps need a healthy cluster.
      if (!hasPassed) break;
    }
  } finally {
    writing.abort();
    await written;
    for (const line of experiment.table()) context.diagnostic(line);
  }
});
