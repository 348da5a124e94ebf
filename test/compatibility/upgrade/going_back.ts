/** `npm test -- rollback`: an upgrade under `--cluster.hold-version` is undone and repeated. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import { currentProgram, type TestNode } from '../../harness/node.ts';
import { memberFlags, TestNodes } from '../../harness/nodes.ts';
import { samplesSince, write } from '../../stress/replication/client.ts';
import './held_histograms.ts';
import './refused_release.ts';
import { installRelease, release } from './release.ts';

const released = installRelease();
const seriesCount = 20;
const stepMs = 1_800_000;
const startMs = (Math.floor(Date.now() / stepMs) - 10_000) * stepMs;
const commonFlags = ['--cluster.shards=4', '--storage.tsdb.retention.time=1y', '--web.enable-admin-api'];

/** Each write is half an hour after the one before, so that both releases flush and compact all the time. */
class Backfill {
  #steps = 0;

  /** Writes through the node until `work` is done. It repeats a refused request, as a remote write sender does. */
  async during(node: TestNode, work: Promise<unknown>): Promise<void> {
    const done = work.then(
      () => true,
      () => true,
    );
    do {
      const batch = new WriteBatchBuilder();
      for (let i = 0; i < seriesCount; i++)
        batch.add(
          Labels.fromRecord({ __name__: 'step', instance: `${i}` }),
          startMs + this.#steps * stepMs,
          this.#steps,
        );
      const request = batch.finish();
      await until('a write is acknowledged', async () => (await write(node.url, request)) === 204);
      this.#steps++;
    } while (!(await Promise.race([done, sleep(200, false)])));
    await work;
  }

  async assertComplete(node: TestNode): Promise<void> {
    const series = await until(`a result without warnings from ${node.name}`, async () => {
      const result = await samplesSince(node.url, 'step', startMs);
      if (typeof result === 'string') throw new Error(result);
      return result;
    });
    const expected = Array.from({ length: this.#steps }, (_, step) => [
      (startMs + step * stepMs) / 1000,
      `${step}`,
    ]);
    assert.equal(series.length, seriesCount);
    for (const { values } of series) assert.deepEqual(values, expected);
  }
}

test(`a held upgrade goes back to ${release.version} with every sample, and a second upgrade completes`, async (context) => {
  const nodes = new TestNodes(context);
  const addresses = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
  const start = (index: number, program: string, flags: readonly string[] = []): Promise<TestNode> =>
    nodes.start({
      name: 'abc'.charAt(index),
      program,
      flags: [...memberFlags(addresses, index), ...commonFlags, ...flags],
    });
  const members = await Promise.all([0, 1, 2].map((index) => start(index, released)));
  const member = (index: number): TestNode => members[index % 3] as TestNode;
  for (const node of members) await node.replicated(3);
  const backfill = new Backfill();
  const restartAll = async (program: string, flagsOfFirst: readonly string[] = []): Promise<void> => {
    const restart = async (index: number): Promise<void> => {
      assert.equal(await member(index).stop(), 0);
      members[index] = await start(index, program, index === 0 ? flagsOfFirst : []);
      await member(index).ready();
      for (const node of members) await node.replicated(3);
    };
    for (const index of members.keys()) {
      await backfill.during(member(index + 1), restart(index));
      await backfill.assertComplete(member(index));
    }
  };

  await restartAll(currentProgram, ['--cluster.hold-version']);
  for (const node of members) {
    const written = (): Promise<number> => node.metric('prometheus_tsdb_compactions_total');
    const before = await written();
    await backfill.during(
      node,
      node.waitFor('a new block', async () => (await written()) > before),
    );
    const { problems = [] } = await node.view();
    assert.match(problems.find(({ code }) => code === 'version_held')?.message ?? '', /on a keeps/);
  }

  await restartAll(released);
  await restartAll(currentProgram);
  for (const node of members) {
    await node.waitFor(
      'the upgrade is complete',
      async () => !(await node.hasProblem('upgrade_pending')) && !(await node.hasProblem('version_held')),
    );
    await backfill.assertComplete(node);
  }
  assert.deepEqual(
    nodes.all.flatMap((node) => node.logLines()).filter((line) => /damaged|corrupt/i.test(line)),
    [],
  );
});
