/** The number of series in each shard's head, kept in a file so that a start can plan without opening a store. */
import { readFileSync } from 'node:fs';
import { rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

const fileName = 'shard-load.json';

/** By shard. Undefined if the file is missing or damaged. */
export function readShardLoad(dataPath: string): number[] | undefined {
  try {
    const { series } = JSON.parse(readFileSync(join(dataPath, fileName), 'utf8')) as { series: number[] };
    return series.every((count) => Number.isSafeInteger(count) && count >= 0) ? series : undefined;
  } catch {
    return undefined;
  }
}

/** Not synced: losing the file only postpones a move. */
export async function writeShardLoad(dataPath: string, series: readonly number[]): Promise<void> {
  const file = join(dataPath, fileName);
  await writeFile(`${file}.new`, `${JSON.stringify({ series })}\n`);
  await rename(`${file}.new`, file);
}
