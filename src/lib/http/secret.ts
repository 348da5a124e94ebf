/** Secrets in files, read anew for each use, so that rotated ones are seen at once. */
import { readFile } from 'node:fs/promises';
import { getSystemErrorMessage } from 'node:util';
import { errorText } from '../base/index.ts';

/** Rejects when the file cannot be read. `what` names the secret in the error, such as `basic auth password`. */
export async function readSecret(file: string, what: string): Promise<string> {
  try {
    return (await readFile(file, 'utf8')).trim();
  } catch (cause) {
    throw new Error(`unable to read ${what}: unable to read file ${file}: ${fileErrorText(file, cause)}`, {
      cause,
    });
  }
}

/** Go's wording: `open FILE: no such file or directory`. */
function fileErrorText(file: string, cause: unknown): string {
  const errno = cause instanceof Error && 'errno' in cause ? cause.errno : undefined;
  return typeof errno === 'number' ? `open ${file}: ${getSystemErrorMessage(errno)}` : errorText(cause);
}
