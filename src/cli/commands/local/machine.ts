/** The node exporter of a local cluster, so that the first graph shows something real. */
import { type ChildProcess, spawn } from 'node:child_process';
import { openSync } from 'node:fs';
import { join } from 'node:path';
import { parentVariable } from '../../../../bin/launcher.mjs';
import type { LocalOptions } from './layout.ts';
import { bindProblem } from './ports.ts';

/** 9098 by default, which leaves 9100 to an installed node exporter. */
const portOffset = 8;

/** Undefined if its port is taken: the cluster is useful without it. */
export async function startMachineExporter(
  program: string,
  { basePort, dataPath }: LocalOptions,
): Promise<{ child: ChildProcess; address: string } | undefined> {
  const port = basePort + portOffset;
  const problem = await bindProblem([port]);
  if (problem !== undefined) {
    process.stderr.write(`torchring: this machine will not be scraped: ${problem}\n`);
    return undefined;
  }
  const address = `127.0.0.1:${port}`;
  const log = openSync(join(dataPath, 'exporter.log'), 'a');
  const child = spawn(process.execPath, [program, 'exporter', 'node', `--web.listen-address=${address}`], {
    stdio: ['ignore', log, log],
    env: { ...process.env, [parentVariable]: String(process.pid) },
  });
  return { child, address };
}
