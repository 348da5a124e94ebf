/** Runs one test file in its own process and collects its outcome. */
import { readFile } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { run } from 'node:test';
import { spec, type TestEvent } from 'node:test/reporters';

const fileDeadlineMs = 15 * 60_000;
const seedProperties = `--import=${import.meta.resolve('./seed_properties.ts')}`;
const reasonLengthMax = 2_000;

// Each concurrent run listens for the end of the process.
process.setMaxListeners(0);

export interface FileResult {
  readonly file: string;
  readonly durationMs: number;
  readonly passed: number;
  readonly failures: readonly string[];
  readonly skips: readonly { readonly test: string; readonly reason: string }[];
  readonly report: string;
}

/** The summary repeats it, because a CI system may keep only the end of the output. */
function reasonOf(error: Error): string {
  const { cause = error } = error;
  const reason = cause instanceof Error ? (cause.stack ?? cause.message) : String(cause);
  return reason.slice(0, reasonLengthMax).replace(/^/gm, '    ');
}

export async function runFile(file: string): Promise<FileResult> {
  const startedMs = performance.now();
  // Loading the library into every process would slow the run. A missing file fails below.
  const hasProperties = (await readFile(file, 'utf8').catch(() => '')).includes('fast-check');
  const events: TestEvent[] = await run({
    files: [file],
    execArgv: hasProperties ? [seedProperties] : [],
    signal: AbortSignal.timeout(fileDeadlineMs),
  }).toArray();
  const passes = events.flatMap(({ type, data }) => (type === 'test:pass' ? [data] : []));
  const skips = passes.filter(({ skip }) => skip !== undefined && skip !== false);
  // The diagnostics without a file are this file's totals.
  const shown = events.filter(({ type, data }) => type !== 'test:diagnostic' || data.file !== undefined);
  return {
    file,
    durationMs: performance.now() - startedMs,
    passed: passes.length - skips.length,
    failures: events.flatMap(({ type, data }) =>
      type === 'test:fail' ? [`${file}: ${data.name}\n${reasonOf(data.details.error)}`] : [],
    ),
    skips: skips.map(({ name, skip }) => ({ test: `${file}: ${name}`, reason: String(skip) })),
    report: await text(Readable.from(shown).pipe(new spec())),
  };
}
