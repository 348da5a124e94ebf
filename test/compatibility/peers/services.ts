/** Starts real servers through .ci/services, which downloads them. Tests use it only if TORCHRING_SERVICES_UP names it. */
import { spawn } from 'node:child_process';
import { existsSync, globSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { endProcess } from '../../../src/lib/base/testing/peer.ts';
import { freePortRange } from '../../../src/lib/base/testing/ports.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { type Cleanup, testDirectory } from '../../harness/nodes.ts';
import { skipWithoutPeers } from './programs.ts';

export const servicesUp: string = process.env['TORCHRING_SERVICES_UP'] ?? '';
export const skipWithoutServices: string | boolean =
  skipWithoutPeers ||
  (servicesUp === '' && 'the real servers are off: export TORCHRING_SERVICES_UP=$PWD/.ci/services');

export interface Service {
  readonly url: string;
  /** Holds the server's data and credentials. */
  readonly directory: string;
  stop(): Promise<void>;
  /** Starts the server again, on the same port and with the same directory. */
  start(): Promise<void>;
}

export async function startService(context: Cleanup, name: string): Promise<Service> {
  let stop = (): Promise<void> => Promise.resolve();
  context.after(() => stop());
  const directory = testDirectory(context);
  const ready = join(directory, 'ready');
  const port = await freePortRange();
  const start = async (): Promise<void> => {
    // Readiness may be read from a log, and that of the previous start would pass at once.
    for (const log of globSync(join(directory, '*.log'))) rmSync(log);
    const child = spawn(servicesUp, ['run', name, directory, String(port)], {
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    stop = () => endProcess(child, 'SIGTERM');
    await until(`${name} is ready`, async () => {
      return existsSync(ready) || child.exitCode !== null || undefined;
    });
    if (child.exitCode !== null) throw new Error(`${name} did not start`);
  };
  await start();
  return { url: readFileSync(ready, 'utf8').trim(), directory, start, stop: () => stop() };
}
