/** Metrics that other programs write to *.prom files. A bad file is skipped as a whole. */
import { glob, readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { Exposition } from '../../exposition.ts';
import type { Collector } from '../collector.ts';
import { parseTextFormat } from '../text_format.ts';

const fileMebibytesMax = 64;

/** Returns the file's metrics, and adds its modification time to `out`. */
async function readMetrics(out: Exposition, file: string): Promise<Exposition> {
  const stats = await stat(file);
  if (!stats.isFile()) throw new Error('not a regular file');
  if (stats.size > fileMebibytesMax * 2 ** 20) throw new Error(`larger than ${fileMebibytesMax} MiB`);
  const metrics = parseTextFormat(
    new TextDecoder('utf-8', { fatal: true }).decode(await readFile(file)),
    file,
  );
  out.set('node_textfile_mtime_seconds', 'Modification time of the file.', Math.floor(stats.mtimeMs / 1000), {
    file,
  });
  return metrics;
}

async function expand(pattern: string): Promise<string[]> {
  const matches: string[] = [];
  if (/[*?[]/.test(pattern)) for await (const path of glob(pattern)) matches.push(path);
  return matches.length > 0 ? matches.sort() : [pattern];
}

export const textfile: Collector =
  ({ flags, log }) =>
  async (out) => {
    let hasFailed = false;
    const skip =
      (path: string) =>
      (error: unknown): never[] => {
        hasFailed = true;
        log.error({ path, err: error }, 'Failed to read textfile metrics; skipping them');
        return [];
      };
    const directories = await Promise.all(
      flags.list('collector.textfile.directory').filter(Boolean).map(expand),
    );
    const parsed: Exposition[] = [];
    for (const directory of directories.flat()) {
      for (const name of await readdir(directory).catch(skip(directory))) {
        const file = join(directory, name);
        if (name.endsWith('.prom'))
          await readMetrics(out, file).then((metrics) => parsed.push(metrics), skip(file));
      }
    }
    out.set(
      'node_textfile_scrape_error',
      'Whether a file or directory could not be read.',
      Number(hasFailed),
    );
    for (const metrics of parsed) out.merge(metrics, log);
  };
