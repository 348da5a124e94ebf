/** Reading procfs and sysfs. */
import { closeSync, existsSync, openSync, readdirSync, readSync } from 'node:fs';
import { readFile } from 'node:fs/promises';

let buffer = Buffer.allocUnsafeSlow(64 * 1024);

/** The trimmed content. These files report no size, so they are read into one reused buffer. */
export function read(path: string): string {
  const file = openSync(path, 'r');
  try {
    for (let length = 0; ;) {
      if (length === buffer.length) buffer = Buffer.concat([buffer], 2 * length);
      const count = readSync(file, buffer, length, buffer.length - length, null);
      if (count === 0) return buffer.toString('utf8', 0, length).trim();
      length += count;
    }
  } finally {
    closeSync(file);
  }
}

/** Undefined for an attribute that the kernel or the device lacks, or that needs privileges. */
export function readOptional(path: string): string | undefined {
  try {
    return read(path);
  } catch {
    return undefined;
  }
}

/** NaN if the attribute is unavailable. */
export const readNumber = (path: string): number => Number(readOptional(path) || undefined);

/** For attributes that query hardware, which can be slow. */
export const readSensor = (path: string): Promise<string | undefined> =>
  readFile(path, 'utf8').then(
    (text) => text.trim() || undefined,
    () => undefined,
  );

/** Lines, split at whitespace. */
export const rows = (text: string | undefined): string[][] =>
  text ? text.split('\n').map((line) => line.trim().split(/\s+/)) : [];

/** The matching entries of a directory that may not exist. */
export const list = (path: string, pattern: RegExp): string[] =>
  existsSync(path) ? readdirSync(path).filter((name) => pattern.test(name)) : [];
