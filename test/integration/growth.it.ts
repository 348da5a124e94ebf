/** Three compose nodes under scrapes and writes split their shards twice, and grow to five. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cluster } from '../harness/api.ts';
import { ComposeProject } from './compose_project.ts';
import { Experiment } from './experiment.ts';
import { eventually } from './wait.ts';

const firstShards = 16;

test('the compose cluster splits twice and grows, loses nothing and pages once', async (context) => {
  const project = await ComposeProject.create(context);
  if (project === undefined) return;
  const experiment = new Experiment(project);
  const { writer } = experiment;
  // The nodes that join later have this setting too.
  project.override({ services: { node: { environment: { TORCHRING_CLUSTER_SHARDS: `${firstShards}` } } } });
  await project.start();
  await project.withLogs(() => project.settled(3));
  await writer.writeEveryShard(project.url, firstShards);
  await experiment.page();

  const writing = new AbortController();
  const written = writer.keepWriting(project.url, writing.signal);
  try {
    for (const shards of [2 * firstShards, 4 * firstShards]) {
      const command = ['torchring', 'cluster', 'split', '--yes', `--to=${shards}`];
      // On a busy machine a replica may be out of sync for a moment, and the command is then refused.
      await experiment.step(`split into ${shards} shards`, 3, () =>
        eventually(command.join(' '), () => project.compose('exec', '-T', 'node', ...command)),
      );
      assert.equal((await cluster(project.url)).shards.length, shards);
    }
    await experiment.step('scale from 3 to 5', 5, () => project.compose('up', '-d', '--scale', 'node=5'));
    assert.equal((await cluster(await project.urlOf('node-5'))).shards.length, 4 * firstShards);
  } finally {
    writing.abort();
    await written;
    for (const line of experiment.table()) context.diagnostic(line);
  }
});
