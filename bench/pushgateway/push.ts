/** The CPU time of a whole node per push, with 100 and with 10,000 stored groups. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { untilValues } from '../../test/e2e/pushgateway/client.ts';
import type { Figure } from '../figure.ts';
import type { PeerProcess } from '../peers/process.ts';
import { singleNode, startMeasured } from '../peers/process.ts';

const body = Array.from({ length: 5 }, (_, index) => `batch_records{stage="${index}"} ${index}\n`).join('');
const clients = 16;
const measuredPushes = 5_000;

async function push({ url }: PeerProcess, pushes: number, groups: number): Promise<void> {
  let sent = 0;
  const client = async (): Promise<void> => {
    while (sent < pushes) {
      const response = await fetch(`${url}/pushgateway/metrics/job/batch/instance/${sent++ % groups}`, {
        method: 'PUT',
        body,
      });
      if (!response.ok) throw new Error(await response.text());
    }
  };
  await Promise.all(Array.from({ length: clients }, client));
}

async function startNode(directory: string): Promise<PeerProcess> {
  writeFileSync(join(directory, 'prometheus.yml'), '');
  return startMeasured(await singleNode(directory, { name: 'data', flags: ['--web.enable-pushgateway'] }));
}

export default async function* pushCost(): AsyncGenerator<Figure> {
  const directory = mkdtempSync(join(tmpdir(), 'torchring-bench-push-'));
  const node = await startNode(directory);
  try {
    for (const groups of [100, 10_000]) {
      // Fills the groups and warms up the code.
      await push(node, 10_000, groups);
      await untilValues(node.url, 'count(push_time_seconds)', [groups]);
      const before = node.usage().cpuSeconds;
      await push(node, measuredPushes, 100);
      const value = ((node.usage().cpuSeconds - before) * 1000) / measuredPushes;
      yield { figure: `CPU with ${groups} groups`, value, unit: 'ms/push' };
    }
  } finally {
    await node.kill();
    rmSync(directory, { recursive: true });
  }
}
