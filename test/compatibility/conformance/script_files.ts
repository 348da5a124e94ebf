/** Finds promqltest scripts. */
import { existsSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';

/** `given` is a checkout of Prometheus, or a directory of scripts. */
export function scriptDirectory(given: string): string {
  const inCheckout = join(given, 'promql/promqltest/testdata');
  return existsSync(inCheckout) ? inCheckout : given;
}

export async function scriptsOf(directory: string): Promise<string[]> {
  return (await readdir(directory)).filter((name) => name.endsWith('.test')).sort();
}
