/**
 * Runs the real programs out of TORCHRING_PEERS_DIR, to compare what they say with what we say. Each is a process of
 * its own that is ended by its process object.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { createInterface } from 'node:readline';
import { freePorts } from './ports.ts';

export { freePorts };

/** Where `npm run peers` unpacks the packages. */
export const unpackedPeers: string = join(import.meta.dirname, '../../../../.cache/peers');
/** Empty without peers. */
export const peersDirectory: string =
  process.env['TORCHRING_PEERS_DIR'] ?? (existsSync(unpackedPeers) ? join(unpackedPeers, 'usr/bin') : '');
/** For node:test: why nothing is compared with real programs, or false when it can be. */
export const skipWithoutPeers: string | false =
  peersDirectory === ''
    ? 'the real programs are missing: run npm run peers, or set TORCHRING_PEERS_DIR'
    : false;

/** A binary that the tests use instead of Debian's Prometheus. */
export const newerPrometheus: string | undefined = process.env['TORCHRING_PROMETHEUS'] || undefined;

export function peerPath(program: string): string {
  return program === 'prometheus' && newerPrometheus
    ? resolve(newerPrometheus)
    : resolve(peersDirectory, program);
}

const stopDeadlineMs = 10_000;

/** Resolves when the process is gone; one that does not go by itself is killed after ten seconds. */
export async function endProcess(child: ChildProcess, signal: NodeJS.Signals): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const exit = once(child, 'exit');
  child.kill(signal);
  const late = setTimeout(() => child.kill('SIGKILL'), stopDeadlineMs);
  await exit;
  clearTimeout(late);
}

export interface Peer {
  readonly port: number;
  /** Its web listener, host:port. */
  readonly address: string;
  /** False if it exited before it was ready; `lastWords` says why. */
  readonly isUp: boolean;
  readonly lastWords: string;
  stop(): Promise<void>;
}

export interface PeerOptions {
  /** What the program prints when it is ready; in the standard error. */
  readonly ready: RegExp;
  /** The text of its configuration file, for programs that have one. */
  readonly config?: string;
  /** Further flags; the directory is the program's own, and gone when it is stopped. */
  readonly flags?: (directory: string) => readonly string[];
}

/** Resolves at the first line that matches `ready`, or at the end; the last line is returned. */
async function waitFor(child: ChildProcess, ready: RegExp): Promise<{ isUp: boolean; lastWords: string }> {
  let lastWords = '';
  for await (const line of createInterface({ input: child.stderr as NodeJS.ReadableStream })) {
    lastWords = line;
    if (!ready.test(line)) continue;
    child.stderr?.resume();
    return { isUp: true, lastWords };
  }
  return { isUp: false, lastWords };
}

/** Starts a program with its web listener at a port of its own; resolves when it is ready, or has ended. */
export async function startPeer(program: string, options: PeerOptions): Promise<Peer> {
  const { ready, config, flags = () => [] } = options;
  const directory = await mkdtemp(join(tmpdir(), 'torchring-peer-'));
  const configFile = join(directory, 'config.yml');
  if (config !== undefined) await writeFile(configFile, config);
  const [port = 0] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  const configFlags = config === undefined ? [] : [`--config.file=${configFile}`];
  const child = spawn(
    peerPath(program),
    [...configFlags, `--web.listen-address=${address}`, ...flags(directory)],
    { stdio: ['ignore', 'ignore', 'pipe'] },
  );
  const outcome = await waitFor(child, ready);
  return {
    port,
    address,
    ...outcome,
    async stop() {
      await endProcess(child, 'SIGTERM');
      await rm(directory, { recursive: true, force: true });
    },
  };
}
