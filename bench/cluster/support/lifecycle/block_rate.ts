/** How fast blocks alone move: a second node joins one that has all blocks and no head, without a rate limit. */
import { globSync, statSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { TestNode } from '../../../../test/harness/node.ts';
import type { Figure } from '../../../figure.ts';
import { assertBlocks, copyDirectory, writeBlocks } from './data.ts';
import type { Fleet } from './fleet.ts';
import { MeteredCluster, type Site } from './metered_cluster.ts';

const lookMs = 50;

export const blockBytes = ({ data }: TestNode): number =>
  globSync(`${data}/store-*/blocks/*/*.block`).reduce(
    (sum, file) => sum + (statSync(file, { throwIfNoEntry: false })?.size ?? 0),
    0,
  );

export async function* blockRate(site: Site, fleet: Fleet, directory: string): AsyncGenerator<Figure> {
  await mkdir(directory);
  const cluster = new MeteredCluster(site, directory, fleet.pastEndMs, 1, ['--cluster.max-move-rate=0']);
  const [first, second] = cluster.nodes as [TestNode, TestNode];
  let watch: NodeJS.Timeout | undefined;
  try {
    await cluster.start(first);
    await cluster.inSync();
    await cluster.stop(first);
    await writeBlocks(fleet, first);
    const bytes = blockBytes(first);
    const copySeconds = await copyDirectory(first.data, join(directory, 'copy'));
    await cluster.start(first);
    await cluster.inSync();
    const began = cluster.read();
    // The transfer is timed from its first hundredth, which leaves out the node's start and its joining.
    let quiet = began;
    watch = setInterval(() => {
      const now = cluster.read();
      if (now.networkBytes - began.networkBytes < bytes / 100) quiet = now;
      else clearInterval(watch);
    }, lookMs);
    await cluster.start(second);
    const ended = await cluster.inSync();
    const megabytes = bytes / 1e6;
    yield { figure: 'blocks: size', value: megabytes, unit: 'MB' };
    yield { figure: 'blocks: cp', value: megabytes / copySeconds, unit: 'MB/s' };
    yield {
      figure: 'blocks: to a new node',
      value: megabytes / (ended.seconds - quiet.seconds),
      unit: 'MB/s',
    };
    yield { figure: 'blocks: in sync after its start', value: ended.seconds - began.seconds, unit: 's' };
    yield { figure: 'blocks: CPU', value: ended.cpuSeconds - began.cpuSeconds, unit: 's' };
    await cluster.stop(first);
    await assertBlocks(second, fleet);
  } finally {
    clearInterval(watch);
    await cluster.kill();
  }
}
