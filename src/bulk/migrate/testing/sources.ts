/** Reads the sources of an import without a cluster. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { systemClock } from '../../../lib/base/index.ts';
import { Findings } from '../import/findings.ts';
import { type Destination, type ImportSelection, Scope } from '../import/scope.ts';
import { groupCount, type Source } from '../import/source.ts';
import { Progress } from '../progress.ts';
import { addRaw, ordered, type RawSamples } from './raw_samples.ts';

export const fixturesDirectory: string = join(import.meta.dirname, 'fixtures');
export const noProgress: Progress = new Progress(() => {}, systemClock, false);

export function temporaryDirectory(context: TestContext): string {
  const directory = mkdtempSync(join(tmpdir(), 'torchring-migrate-'));
  context.after(() => rmSync(directory, { recursive: true, force: true }));
  return directory;
}

/** A copy of a directory that test/e2e/import/write_fixture.ts wrote, and what Prometheus returned from it. */
export function unpackFixture(
  context: TestContext,
  version: string,
): { directory: string; expected: RawSamples } {
  const directory = temporaryDirectory(context);
  execFileSync('tar', ['-xzf', join(fixturesDirectory, `prometheus-${version}.tar.gz`), '-C', directory]);
  return { directory, expected: JSON.parse(readFileSync(join(directory, 'expected.json'), 'utf8')) };
}

export function testScope(
  selection: Partial<ImportSelection> = {},
  info: Partial<Destination['info']> = {},
): Scope {
  return new Scope(
    {
      selectors: [],
      range: { minMs: -Infinity, maxMs: Infinity },
      labels: [],
      replicaLabels: [],
      normalizes: false,
      ...selection,
    },
    {
      info: { retentionMs: 0, retentionBytes: 0, ruleAgesMs: [], nowMs: Date.UTC(2100, 0), ...info },
      shardOf: (labels) => labels.hashMod(3),
    },
    new Findings(() => {}),
  );
}

/** Closes the source. */
export function readSource(source: Source): RawSamples {
  const samples: RawSamples = {};
  for (const part of source.parts) {
    for (let group = 0; group < groupCount; group++)
      for (const series of part.read(group)) addRaw(samples, series);
  }
  source.close();
  return ordered(samples);
}
