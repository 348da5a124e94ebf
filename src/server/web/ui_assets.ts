/** Reads the files of the built web UI. They are read per request, so an idle node keeps none in memory. */
import { readFile } from 'node:fs/promises';
import { extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

export const builtUiDirectory: string = fileURLToPath(new URL('../../../dist/ui/', import.meta.url));

const contentTypes: Readonly<Record<string, string>> = {
  '.js': 'text/javascript; charset=utf-8',
  '.css': 'text/css; charset=utf-8',
  '.svg': 'image/svg+xml',
  '.woff2': 'font/woff2',
};

/** The variants that the build writes, smallest first. */
const variants = [
  { encoding: 'br', suffix: '.br' },
  { encoding: 'gzip', suffix: '.gz' },
];

export interface Asset {
  readonly body: Buffer;
  readonly contentType: string;
  readonly encoding?: string;
}

async function readIfPresent(path: string): Promise<Buffer | undefined> {
  try {
    return await readFile(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

/** Undefined when the UI is not built. */
export async function readIndexPage(directory: string): Promise<string | undefined> {
  return (await readIfPresent(join(directory, 'index.html')))?.toString();
}

export async function readAsset(
  directory: string,
  name: string,
  acceptEncoding: string,
): Promise<Asset | undefined> {
  const contentType = contentTypes[extname(name)];
  if (contentType === undefined || !/^[\w.-]{1,200}$/.test(name)) return undefined;
  const path = join(directory, 'assets', name);
  const accepted = acceptEncoding
    .toLowerCase()
    .split(',')
    .filter((part) => !/;\s*q=0(\.0*)?\s*$/.test(part))
    .map((part) => part.split(';')[0]?.trim());
  for (const { encoding, suffix } of variants) {
    const body = accepted.includes(encoding) ? await readIfPresent(path + suffix) : undefined;
    if (body !== undefined) return { body, contentType, encoding };
  }
  const body = await readIfPresent(path);
  return body === undefined ? undefined : { body, contentType };
}
