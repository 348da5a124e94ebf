/** Starts and stops the node processes of a local cluster. */
import { type ChildProcess, spawn } from 'node:child_process';
import { mkdirSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { parentVariable } from '../../../../bin/launcher.mjs';
import { systemClock } from '../../../lib/base/index.ts';
import { type LocalNode, type LocalOptions, nodeArguments } from './layout.ts';

/** How long nodes may take to stop before they are killed. */
const stopDeadlineMs = 15_000;

export const program: string = fileURLToPath(new URL('../../../../bin/torchring', import.meta.url));

export interface RunningNode {
  readonly node: LocalNode;
  readonly child: ChildProcess;
  readonly arguments_: readonly string[];
}

const drillFaults = new URL('drill_faults.mjs', pathToFileURL(program));

/** With `faultsFile`, the node suffers the faults that this file names. */
export function startNode(
  node: LocalNode,
  all: readonly LocalNode[],
  options: LocalOptions,
  faultsFile?: string,
): RunningNode {
  mkdirSync(node.dataPath, { recursive: true });
  const arguments_ = nodeArguments(node, all, options);
  const log = openSync(node.logFile, 'a');
  const env = { ...process.env, [parentVariable]: String(process.pid), TORCHRING_DRILL_FAULTS: faultsFile };
  const imports = faultsFile === undefined ? [] : [`--import=${drillFaults}`];
  const child = spawn(process.execPath, [...imports, program, ...arguments_], {
    stdio: ['ignore', log, log],
    env,
  });
  const pidFile = `${node.dataPath}.pid`;
  writeFileSync(pidFile, `${child.pid}\n`);
  child.once('exit', () => rmSync(pidFile, { force: true }));
  return { node, child, arguments_ };
}

export function exitOf(child: ChildProcess): Promise<string> {
  return new Promise((resolve) => {
    if (child.exitCode !== null || child.signalCode !== null)
      resolve(String(child.signalCode ?? child.exitCode));
    child.once('exit', (code, signal) => resolve(signal ?? `exit code ${code}`));
    child.once('error', (error) => resolve(error.message));
  });
}

/** The reason for a node's exit, from the end of its log. */
export function lastWords({ node }: RunningNode): string {
  const lines = readFileSync(node.logFile, 'utf8').trimEnd().split('\n');
  const from = lines.findLastIndex((line) => /^(torchring: |\{|time=)/.test(line));
  const [, reason] = /^torchring: (.*)/s.exec(lines.slice(from).join('\n')) ?? [];
  return reason ?? `see ${node.logFile}`;
}

export async function stopAll(running: readonly { readonly child: ChildProcess }[]): Promise<void> {
  const exits = running.map(({ child }) => exitOf(child));
  for (const { child } of running) child.kill('SIGTERM');
  const late = systemClock.after(stopDeadlineMs, () => {
    for (const { child } of running) child.kill('SIGKILL');
  });
  await Promise.all(exits);
  late.cancel();
}
