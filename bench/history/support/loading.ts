/** Generates the history and loads it into each program, unless TORCHRING_BENCH_DATA has it from an earlier run. */
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Figure } from '../../figure.ts';
import { startPeer } from '../../peers/alone.ts';
import type { PeerProcess } from '../../peers/process.ts';
import { chosenSeries } from '../../tsdb/support/size.ts';
import { dayMs, type History, seriesPerInstance, writeBlocks } from './blocks.ts';
import { type Program, torchring } from './programs.ts';

/** A program with the history in its directory. */
export interface Loaded {
  readonly program: Program;
  readonly history: History;
  readonly directory: string;
  start(flags?: readonly string[], directory?: string): Promise<PeerProcess>;
}

export async function* withHistory(
  programs: readonly Program[],
  measure: (loaded: Loaded) => AsyncIterable<Figure>,
  size = { series: 500, days: 365, hasPods: true },
): AsyncGenerator<Figure> {
  const {
    TORCHRING_BENCH_DAYS: daysText = String(size.days),
    TORCHRING_BENCH_DATA: kept,
    TORCHRING_CLUSTER_SHARDS: shards,
  } = process.env;
  const [days, instances] = [Number(daysText), Math.ceil(chosenSeries(size.series) / seriesPerInstance)];
  const root = kept
    ? join(kept, `history-${instances * seriesPerInstance}-${days}${size.hasPods ? '' : '-hosts'}`)
    : await mkdtemp(join(tmpdir(), 'torchring-bench-history-'));
  try {
    const blocks = join(root, 'blocks');
    await unlessKept(blocks, async () => {
      const endMs = (Math.floor(Date.now() / dayMs) - 1) * dayMs;
      const history: History = { instances, startMs: endMs - days * dayMs, endMs };
      writeBlocks(blocks, history, size.hasPods);
      await writeFile(`${blocks}.json`, JSON.stringify(history));
    });
    const history: History = JSON.parse(await readFile(`${blocks}.json`, 'utf8'));
    for (const program of programs) {
      const { peer } = program;
      const directory = join(
        root,
        peer.name.replace(' ', '-') + (program === torchring && shards ? `-${shards}` : ''),
      );
      const flags = program.flags(Math.max(days, 365) + 35);
      const start: Loaded['start'] = (more = [], path = directory) =>
        startPeer(peer, path, [...flags, ...more]);
      const costs = await unlessKept(directory, () => program.load(blocks, directory, start));
      for (const row of costs ?? []) yield { ...row, figure: `${peer.name}: ${row.figure}` };
      yield* measure({ program, history, directory, start });
    }
  } finally {
    if (!kept) await rm(root, { recursive: true, force: true });
  }
}

/** Undefined if an earlier run has filled the directory. */
export async function unlessKept<T>(directory: string, fill: () => Promise<T>): Promise<T | undefined> {
  const marker = `${directory}.complete`;
  if (existsSync(directory) && existsSync(marker)) return undefined;
  for (const path of [marker, directory]) await rm(path, { recursive: true, force: true });
  await mkdir(directory, { recursive: true });
  const result = await fill();
  await writeFile(marker, '');
  return result;
}
