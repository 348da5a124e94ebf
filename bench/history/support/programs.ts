/** How each program is started with a long retention and no result cache, and how it gets the blocks. */
import { execFile } from 'node:child_process';
import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { peersDirectory } from '../../../src/lib/base/testing/peer.ts';
import type { Figure } from '../../figure.ts';
import { whileRunning } from '../../peers/alone.ts';
import { type Peer, prometheus, torchringNode, victoriaMetrics } from '../../peers/peer.ts';
import { childrenCpuSeconds, cpuMsOf, type PeerProcess } from '../../peers/process.ts';
import { ownMetric } from '../../peers/side_by_side.ts';

export interface Program {
  readonly peer: Peer;
  flags(retentionDays: number): string[];
  /** Leaves the program stopped, with the blocks' samples in `directory` in the form in which they stay. Returns what that cost. */
  load(blocks: string, directory: string, start: () => Promise<PeerProcess>): Promise<Figure[]>;
}

const run = promisify(execFile);
const cli = join(import.meta.dirname, '../../../bin/torchring');
/** A node looks for work once a minute. */
const restMs = 65_000;
const restDeadlineMs = 3_600_000;
const lookMs = 1000;
const busyCpuSeconds = 0.25;
const idleCheckMs = 500;
const idleCpuMs = 25;
const idleChecksMax = 240;
const compactionMetrics = [
  'prometheus_tsdb_blocks_loaded',
  'prometheus_tsdb_compactions_total',
  'prometheus_tsdb_compactions_failed_total',
  'prometheus_tsdb_storage_blocks_bytes',
];

export const torchring: Program = {
  peer: torchringNode,
  flags: (days) => [
    `--storage.tsdb.retention.time=${days}d`,
    '--query.cache-size=0',
    '--web.enable-admin-api',
  ],
  load: (blocks, _, start) =>
    whileRunning(start, async (node) => {
      const [beganMs, before] = [performance.now(), childrenCpuSeconds()];
      await run(process.execPath, [cli, 'import', 'prometheus', blocks, `--url=${node.url}`]);
      const seconds = (performance.now() - beganMs) / 1000;
      await untilAtRest(node);
      return [
        { figure: 'import', value: seconds, unit: 's' },
        { figure: 'import, CPU of the command', value: childrenCpuSeconds() - before, unit: 's' },
        { figure: 'import and compaction, CPU', value: node.usage().cpuSeconds, unit: 's' },
        { figure: 'import, peak memory', value: node.usage().peakBytes / 1e6, unit: 'MB' },
      ];
    }),
};

export const programs: readonly Program[] = [
  torchring,
  {
    peer: prometheus,
    flags: (days) => [`--storage.tsdb.retention.time=${days}d`],
    load: (blocks, directory) => cp(blocks, directory, { recursive: true }).then(() => []),
  },
  {
    peer: victoriaMetrics,
    flags: (days) => [
      `-retentionPeriod=${days}d`,
      '-search.disableCache',
      '-search.maxUniqueTimeseries=20000000',
      '-search.maxQueryDuration=2m',
    ],
    load: (blocks, directory, start) =>
      whileRunning(start, async ({ url }) => {
        const flags = ['-s', '--disable-progress-bar', `--prom-snapshot=${blocks}`, `--vm-addr=${url}`];
        await run(join(peersDirectory, 'vmctl'), ['prometheus', ...flags]);
        await victoriaMetrics.settle(url, directory, 1);
        return [];
      }),
  },
];

/** One long compaction changes no metric while it runs, so the node must be idle too. */
async function untilAtRest(node: PeerProcess): Promise<void> {
  const endMs = performance.now() + restDeadlineMs;
  let [state, changedMs] = ['', 0];
  do {
    const before = node.usage().cpuSeconds;
    await sleep(lookMs);
    const isBusy = node.usage().cpuSeconds - before > busyCpuSeconds;
    const now = String(
      await Promise.all(compactionMetrics.map((name) => ownMetric({ urls: [node.url] }, name))),
    );
    if (isBusy || now !== state) [state, changedMs] = [now, performance.now()];
    if (performance.now() > endMs)
      throw new Error(`the node was still compacting after ${restDeadlineMs / 1000} s`);
  } while (performance.now() - changedMs < restMs);
}

export async function untilIdle({ pid, url }: PeerProcess): Promise<void> {
  for (let check = 0; check < idleChecksMax; check++) {
    const before = cpuMsOf(pid);
    await sleep(idleCheckMs);
    if (cpuMsOf(pid) - before < idleCpuMs) return;
  }
  throw new Error(`${url} was still busy after ${(idleChecksMax * idleCheckMs) / 1000} s`);
}
