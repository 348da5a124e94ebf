/** Damages files in place, as a failing disk does. */
import { readdirSync, readFileSync, statSync, truncateSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';

export function largestFile(directory: string, pattern: RegExp): string {
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => pattern.test(name))
    .map((name) => join(directory, name));
  const [largest] = paths.sort((a, b) => statSync(b).size - statSync(a).size);
  if (largest === undefined) throw new Error(`${directory} has no file that matches ${pattern}`);
  return largest;
}

/** `share` is the position in the file, from 0 to 1. */
export function flipBit(path: string, share: number): void {
  change(path, share, (bytes, at) => bytes.writeUInt8(bytes.readUInt8(at) ^ 0x10, at));
}

export function overwrite(path: string, share: number, length = 32_768): void {
  change(path, share, (bytes, at) => bytes.subarray(at, at + length).fill(0xa5));
}

export function cutOff(path: string, share: number): void {
  truncateSync(path, Math.floor(statSync(path).size * share));
}

function change(path: string, share: number, apply: (bytes: Buffer, at: number) => void): void {
  const bytes = readFileSync(path);
  apply(bytes, Math.floor((bytes.length - 1) * share));
  writeFileSync(path, bytes, { flag: 'r+' });
}

/** Where a file of a store is kept in a quarantine directory. */
export function quarantinedName(store: string, file: string): string {
  return relative(store, file).replace(/^wal.(\d+)./, 'wal-$1-');
}
