/** An OpenMetrics file with timestamps as the source of an import. All of it is parsed before anything is written. */
import { createReadStream, statSync } from 'node:fs';
import { pipeline, type Readable } from 'node:stream';
import { crc32, createGunzip } from 'node:zlib';
import { errorText } from '../../../lib/base/index.ts';
import type { Progress } from '../progress.ts';
import { OpenMetricsLines } from './openmetrics_lines.ts';
import { periodsOf } from './periods.ts';
import type { Scope } from './scope.ts';
import { SeriesSorter } from './series_sorter.ts';
import { groupCount, type Part, type Source } from './source.ts';
import { spillBytesDefault } from './spill.ts';

const pieceBytes = 2 * 1024 * 1024;
const lineBytesMax = 16 * 1024 * 1024;
const lineFeed = 0x0a;

/** `path` is `-` for standard input. A name that ends in `.gz` is decompressed. */
export async function openOpenMetrics(
  path: string,
  scope: Scope,
  progress: Progress,
  spillBytes: number = spillBytesDefault,
): Promise<Source> {
  const name = path === '-' ? 'standard input' : path;
  const sorter = new SeriesSorter(spillBytes);
  const lines = new OpenMetricsLines(scope, sorter);
  let checksum = 0;
  try {
    progress.begin(`Reading ${name}`, path === '-' ? 0 : statSync(path).size);
    const file = path === '-' ? undefined : createReadStream(path, { highWaterMark: 256 * 1024 });
    const input: Readable = file ?? process.stdin;
    for await (const piece of wholeLines(
      path.endsWith('.gz') ? pipeline(input, createGunzip(), () => {}) : input,
    )) {
      lines.parse(piece);
      checksum = crc32(piece, checksum);
      progress.update(file?.bytesRead ?? 0, lines.samples);
    }
    lines.end();
  } catch (error) {
    sorter.close();
    throw new Error(`${name}: ${errorText(error)}; nothing was imported`);
  }
  const parts = periodsOf([...lines.days.values()], scope.cluster).map(
    ({ days, ...period }): Part => ({
      ...period,
      key: [...days.map(({ number }) => number), lines.samples, checksum].join(),
      *read(group) {
        for (const { number } of days) yield* sorter.read(number * groupCount + group);
      },
    }),
  );
  return { description: name, bytes: 0, parts, close: () => sorter.close() };
}

/** Pieces that end with a line feed, which the last line gets if it has none. */
async function* wholeLines(input: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let pending: Buffer[] = [];
  let pendingBytes = 0;
  for await (const chunk of input) {
    pending.push(chunk);
    pendingBytes += chunk.length;
    if (pendingBytes < pieceBytes) continue;
    const end = chunk.lastIndexOf(lineFeed) + 1;
    if (end === 0 && pendingBytes > lineBytesMax) throw new Error('a line is longer than 16 MiB');
    if (end === 0) continue;
    yield Buffer.concat(pending, pendingBytes - chunk.length + end);
    pending = [chunk.subarray(end)];
    pendingBytes = chunk.length - end;
  }
  const rest = Buffer.concat(pending);
  if (rest.length > 0) yield rest.at(-1) === lineFeed ? rest : Buffer.concat([rest, Buffer.of(lineFeed)]);
}
