/** Looks at Prometheus directories in tests. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { openPrometheus } from '../import/prometheus_source.ts';
import type { Scope } from '../import/scope.ts';
import type { RawSamples } from './raw_samples.ts';
import { noProgress, readSource, testScope } from './sources.ts';

export function read(
  directory: string,
  scope: Scope = testScope(),
): { samples: RawSamples; damage: Record<string, string> } {
  const samples = readSource(openPrometheus(directory, scope, noProgress));
  return { samples, damage: Object.fromEntries(scope.findings.damage) };
}

export const metaOf = (block: string): { ulid: string; minTime: number; maxTime: number } =>
  JSON.parse(readFileSync(join(block, 'meta.json'), 'utf8'));

export const filesOf = (directory: string): string[] =>
  readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .sort()
    .map((name) => join(directory, name))
    .filter((path) => statSync(path).isFile());
