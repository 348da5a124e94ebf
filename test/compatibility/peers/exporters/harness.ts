/** Starts exporters and their targets on loopback, and compares expositions. */
import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import type { AddressInfo, Server } from 'node:net';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { type PeerProcess, startProcess } from '../../../../bench/peers/process.ts';
import { endProcess } from '../../../../src/lib/base/testing/peer.ts';
import { freePorts } from '../../../../src/lib/base/testing/ports.ts';
import { until } from '../../../../src/lib/base/testing/until.ts';
import { type Cleanup, testDirectory } from '../../../harness/nodes.ts';
import { realTool } from '../programs.ts';
import { servicesUp } from '../services.ts';

const torchring = fileURLToPath(new URL('../../../../bin/torchring', import.meta.url));

/** Debian changes these defaults of the node exporter. */
export const upstreamNodeFlags: readonly string[] = [
  '--no-collector.systemd',
  '--collector.filesystem.mount-points-exclude=^/(dev|proc|run/credentials/.+|sys|var/lib/docker/.+|var/lib/containers/storage/.+)($|/)',
];

export async function startExporter(
  context: Cleanup,
  side: 'ours' | 'real',
  name: string,
  flags: readonly string[],
): Promise<PeerProcess> {
  const [port = 0] = await freePorts(1);
  const running = await startProcess({
    program: side === 'ours' ? process.execPath : `${name}_exporter`,
    flags: [
      ...(side === 'ours' ? [torchring, 'exporter', name] : []),
      `--web.listen-address=127.0.0.1:${port}`,
      ...flags,
    ],
    port,
    readyPath: '/',
    logFile: join(testDirectory(context), 'log'),
  });
  context.after(() => running.kill());
  return running;
}

export const startPair = (
  context: Cleanup,
  name: string,
  flags: readonly string[],
): Promise<[PeerProcess, PeerProcess]> =>
  Promise.all([startExporter(context, 'ours', name, flags), startExporter(context, 'real', name, flags)]);

export function assertRefuses(words: readonly string[], stderr: RegExp): Promise<void> {
  const all = [torchring, 'exporter', ...words, '--web.listen-address=127.0.0.1:0'];
  return assert.rejects(promisify(execFile)(process.execPath, all, { timeout: 120_000 }), {
    code: 2,
    stderr,
  });
}

/** Returns the temporary directory that holds the files. */
export function writeFiles(context: Cleanup, files: Readonly<Record<string, string>>): string {
  const directory = testDirectory(context);
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text);
  }
  return directory;
}

export async function listenOnLoopback(context: Cleanup, server: Server): Promise<string> {
  server.on('connection', (socket) => socket.on('error', () => socket.destroy()).unref());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => void server.close());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** The directory holds my.cnf and root.cnf. */
export async function startMariaDb(
  context: Cleanup,
): Promise<{ directory: string; port: number; stop: () => Promise<void> }> {
  const [port = 0] = await freePorts(1);
  const stop = (): Promise<void> => endProcess(child, 'SIGTERM');
  context.after(stop);
  const directory = testDirectory(context);
  const child = spawn(servicesUp, ['run', 'mariadb', directory, String(port)], { stdio: 'ignore' });
  await until(
    'MariaDB is ready',
    async () => existsSync(join(directory, 'ready')) || child.exitCode !== null || undefined,
    { withinMs: 180_000 },
  );
  assert.equal(child.exitCode, null);
  return { directory, port, stop };
}

export interface Scraped {
  readonly text: string;
  readonly types: ReadonlyMap<string, string>;
  readonly values: ReadonlyMap<string, number>;
}

export async function scrape(url: string, headers: Record<string, string> = {}): Promise<Scraped> {
  const response = await fetch(url, { headers });
  const text = await response.text();
  assert.equal(response.status, 200, text);
  return {
    text,
    types: new Map(
      [...text.matchAll(/^# TYPE (\S+) (\S+)$/gm)].map(([, name = '', type = '']) => [name, type]),
    ),
    values: new Map(
      [...text.matchAll(/^(\w.*) (\S+)$/gm)].map(([, series = '', value]) => [series, Number(value)]),
    ),
  };
}

/** Series, types and values that differ. The values of `volatile` series are not compared. */
export function differences(
  ours: Scraped,
  real: Scraped,
  isCompared: (series: string) => boolean,
  volatile: RegExp,
): string[] {
  return [...new Set([...ours.values.keys(), ...real.values.keys()])].filter(isCompared).flatMap((series) => {
    const [a, b] = [ours, real].map(({ types, values }) => {
      if (!values.has(series)) return 'missing';
      return `${types.get(series.replace(/\{.*/, ''))} ${volatile.test(series) ? '' : values.get(series)?.toPrecision(12)}`;
    });
    return a === b ? [] : [`${series}: ours ${a}, real ${b}`];
  });
}

export async function assertNoNewLint(ours: Scraped, real: Scraped): Promise<void> {
  const lint = async ({ text }: Scraped) =>
    new Set((await realTool('promtool', ['check', 'metrics'], text)).output.split('\n'));
  const known = await lint(real);
  assert.deepEqual(
    [...(await lint(ours))].filter((line) => !known.has(line)),
    [],
  );
}
