/** A node without work: how soon it is ready, the first time and later, and how much memory it keeps. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { workerCount } from '../../src/node/worker/early_workers.ts';
import type { Figure } from '../figure.ts';
import { startIdleNode } from './support/idle_node.ts';

const megabyte = 1_000_000;
/** Each shard worker beyond the first may add 35 MB. */
const nodeMax = 150 + 35 * (workerCount(0, 'node') - 1);
const witnessMax = 110;
/** The control thread's only; the workers' are part of the resident memory. */
const heapFigures = {
  'heap of the control thread, used': 'nodejs_heap_size_used_bytes',
  'heap of the control thread, reserved': 'nodejs_heap_size_total_bytes',
} as const;

export default async function* idle(): AsyncGenerator<Figure> {
  const root = mkdtempSync(join(tmpdir(), 'torchring-idle-'));
  try {
    for (const start of ['first start', 'later start']) {
      const directory = join(root, start.replace(' ', '-'));
      mkdirSync(directory);
      const node = await startIdleNode(directory, join(root, 'cache'));
      try {
        yield { figure: `ready, ${start}`, value: node.readyMs, unit: 'ms' };
        yield {
          figure: `resident, ${start}`,
          value: (await node.settledBytes()) / megabyte,
          unit: 'MB',
          max: nodeMax,
        };
        yield* heaps(await node.metrics(), start);
        if (start === 'later start') yield await witnessMemory(root, node.clusterAddress);
      } finally {
        await node.stop();
      }
    }
  } finally {
    rmSync(root, { recursive: true, force: true });
  }
}

async function witnessMemory(root: string, seed: string): Promise<Figure> {
  const flags = ['--cluster.role=witness', `--cluster.join=${seed}`];
  const witness = await startIdleNode(mkdtempSync(join(root, 'witness-')), join(root, 'cache'), flags);
  try {
    return {
      figure: 'resident, witness',
      value: (await witness.settledBytes()) / megabyte,
      unit: 'MB',
      max: witnessMax,
    };
  } finally {
    await witness.stop();
  }
}

function* heaps(metrics: string, start: string): Generator<Figure> {
  for (const [figure, metric] of Object.entries(heapFigures)) {
    const value = new RegExp(`^${metric}(?:\\{[^}]*\\})? (\\S+)$`, 'm').exec(metrics)?.[1];
    if (value !== undefined)
      yield { figure: `${figure}, ${start}`, value: Number(value) / megabyte, unit: 'MB' };
  }
}
