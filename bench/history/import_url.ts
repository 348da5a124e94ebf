/**
 * One day of 20,000 series at 30 s, imported into an empty node: from Prometheus' blocks, and then from a running server in each
 * of the three ways. It fails if a URL takes more than twice as long as the files, unless the source alone needed more CPU time
 * than the whole import from files took.
 *
 * TORCHRING_BENCH_SERIES changes the size. TORCHRING_BENCH_ROWS chooses among `remote-read`, `victoriametrics` and `query`.
 */
import { execFile } from 'node:child_process';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { currentProgram } from '../../test/harness/node.ts';
import { type Figure, progress } from '../figure.ts';
import { startPeer, whileRunning } from '../peers/alone.ts';
import { type Peer, prometheus, torchringNode, victoriaMetrics } from '../peers/peer.ts';
import { childrenCpuSeconds, type PeerProcess } from '../peers/process.ts';
import { chosen, numberIn } from '../peers/variables.ts';
import { dayMs } from './support/blocks.ts';
import { programs, untilIdle } from './support/programs.ts';
import { metrics, writeScrapes } from './support/scrapes.ts';

const sources: Readonly<Record<string, Peer>> = {
  'remote-read': prometheus,
  victoriametrics: victoriaMetrics,
  query: prometheus,
};

export default async function* importUrl(): AsyncGenerator<Figure> {
  const root = await mkdtemp(join(tmpdir(), 'torchring-bench-import-'));
  try {
    const blocks = join(root, 'blocks');
    await mkdir(blocks);
    progress('Writing the block');
    const startMs = (Math.floor(Date.now() / dayMs) - 2) * dayMs;
    const samples = writeScrapes(blocks, numberIn('SERIES', 20_000, metrics), startMs, dayMs);
    const files = await timedImport(join(root, 'files'), 'prometheus', blocks, samples);
    yield { figure: 'files', value: Math.round(samples / files.seconds), unit: 'samples/s' };
    yield { figure: 'files, CPU of the command', value: files.cpuSeconds, unit: 's' };
    for (const [name, peer] of chosen(sources, 'ROWS')) {
      const directory = join(root, `source-${name}`);
      const start = (): Promise<PeerProcess> => startPeer(peer, directory, []);
      await programs.find((program) => program.peer === peer)?.load(blocks, directory, start);
      yield* await whileRunning(start, async (source) => {
        await untilIdle(source);
        const before = source.usage().cpuSeconds;
        const { seconds, cpuSeconds } = await timedImport(join(root, name), name, source.url, samples);
        const { peakBytes, cpuSeconds: after } = source.usage();
        const keepsUp = after - before <= files.seconds;
        return [
          { figure: name, value: Math.round(samples / seconds), unit: 'samples/s' },
          {
            figure: `${name}, time beside files`,
            value: seconds / files.seconds,
            unit: 'times',
            ...(keepsUp && { max: 2 }),
          },
          { figure: `${name}, CPU of the command`, value: cpuSeconds, unit: 's' },
          { figure: `${name}, CPU of ${peer.name}`, value: after - before, unit: 's' },
          { figure: `${name}, peak memory of ${peer.name}`, value: peakBytes / 1e6, unit: 'MB' },
        ];
      });
    }
  } finally {
    await rm(root, { recursive: true, force: true });
  }
}

function timedImport(
  directory: string,
  kind: string,
  from: string,
  samples: number,
): Promise<{ seconds: number; cpuSeconds: number }> {
  progress(`torchring import ${kind}`);
  return whileRunning(
    () => startPeer(torchringNode, directory, ['--web.enable-admin-api']),
    async (node) => {
      const [beganMs, before] = [performance.now(), childrenCpuSeconds()];
      const words = [currentProgram, 'import', kind, from, `--url=${node.url}`];
      const { stdout } = await promisify(execFile)(process.execPath, words, {
        env: { ...process.env, XDG_STATE_HOME: directory },
      });
      if (!stdout.includes(`Verified ${samples.toLocaleString('en-US')} samples`))
        throw new Error(`the import of ${samples} samples by ${kind} ended with: ${stdout}`);
      return { seconds: (performance.now() - beganMs) / 1000, cpuSeconds: childrenCpuSeconds() - before };
    },
  );
}
