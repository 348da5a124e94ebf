import { renameSync, writeFileSync } from 'node:fs';

/** Replaces a file in one step, so that a program that watches it never reads it truncated. */
export function replaceFile(path: string, text: string): void {
  writeFileSync(`${path}.next`, text);
  renameSync(`${path}.next`, path);
}
