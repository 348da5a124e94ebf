/** Temporary files have no name once they are open, so their space is freed however the process ends. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { errorText } from '../../../lib/base/index.ts';

export function withTemporaryPath<T>(open: (path: string) => T, parent: string = tmpdir()): T {
  const directory = mkdtempSync(join(parent, 'torchring-import-'));
  try {
    return open(join(directory, 'file'));
  } finally {
    rmSync(directory, { recursive: true });
  }
}

export function temporaryFileError(cause: unknown, parent?: string): Error {
  if (parent !== undefined)
    return new Error(`cannot write a temporary file in ${parent}: ${errorText(cause)}`);
  return new Error(
    `cannot write a temporary file in ${tmpdir()}; set TMPDIR to another directory: ${errorText(cause)}`,
  );
}
