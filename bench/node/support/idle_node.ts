/** A node with nothing to do, started as a user starts it, and what the kernel says of its memory. For Linux. */

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { singleNode, startMeasured, usageOf } from '../../peers/process.ts';

const settleDeadlineMs = 30_000;
const readingIntervalMs = 500;
/** Memory has settled when so many readings in a row lie within `stillBytes`. */
const stillReadings = 10;
const stillBytes = 1_000_000;

export interface IdleNode {
  /** From the start of the program to the first good answer of /-/ready. */
  readonly readyMs: number;
  /** Where other nodes join it. */
  readonly clusterAddress: string;
  /** Resident bytes of the node's process, once they have stopped changing. */
  settledBytes(): Promise<number>;
  /** The text of /metrics. */
  metrics(): Promise<string>;
  stop(): Promise<void>;
}

function childrenFile(pid: number): string {
  return `/proc/${pid}/task/${pid}/children`;
}

/** The process that is the node: the program's own, or its child where the launcher's Node is too old. */
function nodeProcess(pid: number): number {
  const child = Number.parseInt(readFileSync(childrenFile(pid), 'utf8'), 10);
  return Number.isNaN(child) ? pid : nodeProcess(child);
}

const residentBytes = (pid: number): number => usageOf(pid).residentBytes;

async function settledBytes(pid: number): Promise<number> {
  const readings: number[] = [];
  for (let waitedMs = 0; waitedMs < settleDeadlineMs; waitedMs += readingIntervalMs) {
    await sleep(readingIntervalMs);
    readings.push(residentBytes(pid));
    const last = readings.slice(-stillReadings);
    if (last.length === stillReadings && Math.max(...last) - Math.min(...last) <= stillBytes) break;
  }
  return readings.at(-1) ?? residentBytes(pid);
}

/** Starts a node without targets in `directory`, with the defaults but for addresses and `flags`; `cache` keeps compiled code. */
export async function startIdleNode(
  directory: string,
  cache: string,
  flags: readonly string[] = [],
): Promise<IdleNode> {
  writeFileSync(join(directory, 'prometheus.yml'), 'scrape_configs: []\n');
  const node = await singleNode(directory, {
    name: 'data',
    flags,
    omit: ['node.id', 'workers', 'web.enable-remote-write-receiver'],
    environment: { NODE_OPTIONS: undefined, NODE_COMPILE_CACHE: cache },
  });
  const { readyMs, pid, stop } = await startMeasured(node);
  return {
    readyMs,
    clusterAddress: node.clusterAddress,
    settledBytes: () => settledBytes(nodeProcess(pid)),
    metrics: async () => (await node.get('/metrics')).text(),
    stop,
  };
}
