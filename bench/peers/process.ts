/** A peer as a process: started, watched through /proc, stopped. For Linux. */

import { readdirSync, readFileSync } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { basename, resolve } from 'node:path';
import { peersDirectory } from '../../src/lib/base/testing/peer.ts';
import { freePorts } from '../../src/lib/base/testing/ports.ts';
import { Server } from '../../test/harness/child.ts';
import { type NodeSpec, portsPerNode, TestNode } from '../../test/harness/node.ts';

const readyDeadlineMs = 600_000;
const readyIntervalMs = 10;
/** A peer flushes its in-memory data on shutdown, which can be slow. */
const stopDeadlineMs = 120_000;
/** /proc/PID/stat counts CPU time in these ticks on every Linux that Node.js runs on. */
const ticksPerSecond = 100;

/** A process's resource use, as the kernel reports it. */
export interface Usage {
  readonly residentBytes: number;
  /** The anonymous part and the file-backed part, which the kernel can reclaim at any time. */
  readonly anonymousBytes: number;
  readonly fileBytes: number;
  readonly peakBytes: number;
  readonly cpuSeconds: number;
}

export function usageOf(pid: number): Usage {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  const kilobytes = (name: string): number =>
    Number(new RegExp(`^${name}:\\s+(\\d+) kB`, 'm').exec(status)?.[1]);
  const fields = statFields(pid);
  const ticks = Number(fields[11]) + Number(fields[12]);
  return {
    residentBytes: kilobytes('VmRSS') * 1024,
    anonymousBytes: kilobytes('RssAnon') * 1024,
    fileBytes: kilobytes('RssFile') * 1024,
    peakBytes: kilobytes('VmHWM') * 1024,
    cpuSeconds: ticks / ticksPerSecond,
  };
}

/** /proc/PID/stat counts in ticks of 10 ms, which is more than a small request takes. */
export function cpuMsOf(pid: number): number {
  let nanoseconds = 0;
  for (const thread of readdirSync(`/proc/${pid}/task`)) {
    try {
      nanoseconds += Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'), 10);
    } catch {
      // The thread has ended.
    }
  }
  return nanoseconds / 1e6;
}

/** Returns the CPU time of this process's children that have exited. */
export function childrenCpuSeconds(): number {
  const fields = statFields(process.pid);
  return (Number(fields[13]) + Number(fields[14])) / ticksPerSecond;
}

/** The fields of /proc/PID/stat after the command name, which is in parentheses and may contain spaces. */
function statFields(pid: number): string[] {
  return readFileSync(`/proc/${pid}/stat`, 'utf8')
    .replace(/^.*\) /s, '')
    .split(' ');
}

/** Sum of the sizes of the files below a folder that `counts`; 0 when there is no such folder. */
export async function bytesBelow(
  path: string,
  counts: (file: string) => boolean = () => true,
): Promise<number> {
  const entries = await readdir(path, { withFileTypes: true, recursive: true }).catch(() => []);
  let bytes = 0;
  for (const entry of entries) {
    const file = resolve(entry.parentPath, entry.name);
    if (entry.isFile() && counts(file)) bytes += (await stat(file)).size;
  }
  return bytes;
}

export interface PeerProcess {
  readonly pid: number;
  readonly url: string;
  /** From the start of the process until it answered that it is ready. */
  readonly readyMs: number;
  usage(): Usage;
  /** Asks it to end and waits until it has; kills it after two minutes. */
  stop(): Promise<void>;
  /** SIGKILL; resolves when it is gone. */
  kill(): Promise<void>;
}

export interface PeerStart {
  /** In the folder of the peers, or an absolute path. */
  readonly program: string;
  readonly flags: readonly string[];
  readonly port: number;
  readonly readyPath: string;
  readonly logFile: string;
}

export function startProcess({ program, flags, port, readyPath, logFile }: PeerStart): Promise<PeerProcess> {
  const options = { executable: resolve(peersDirectory, program), readyPath };
  return startMeasured(new Server(basename(program), flags, logFile, `127.0.0.1:${port}`, options));
}

/** A single node with the default ID and number of workers, over the `prometheus.yml` in `directory`. */
export async function singleNode(directory: string, spec: NodeSpec): Promise<TestNode> {
  return new TestNode({ omit: ['node.id', 'workers'], ...spec }, directory, await freePorts(portsPerNode));
}

export async function startMeasured(server: Server): Promise<PeerProcess> {
  const beganMs = performance.now();
  server.start();
  try {
    await server.ready(readyDeadlineMs, readyIntervalMs);
  } catch (error) {
    await server.kill();
    throw error;
  }
  const { pid, url } = server;
  return {
    pid,
    url,
    readyMs: performance.now() - beganMs,
    usage: () => usageOf(pid),
    stop: async () => void (await server.stop(stopDeadlineMs).catch(() => server.kill())),
    kill: () => server.kill(),
  };
}
