/** Other tests replace the disk or kill only the process, so none of them notices a missing sync. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { engineNames } from '../../../src/storage/tsdb/index.ts';
import { testDirectory } from '../../harness/nodes.ts';
import { PageCache, readCalls, type SystemCall, skipUnlessTraceable, straceWords } from './system_calls.ts';

/** An engine writes tables in the background and keeps their source until it has synced them. The rest is its own bookkeeping. */
const isEssential = (path: string): boolean =>
  !/\/(LOG[^/]*|LOCK|CURRENT|COMMITTED|MANIFEST-\d+|OPTIONS-\d+)$|\.(ldb|sst|dbtmp|committed)$|\.removed/.test(
    path,
  );
const isCatalog = (path: string): boolean => /store-0\/\d+\.log$/.test(path);
/** NaN for any other file than a published block. */
const startOf = (path: string): number => Number(/store-0\/blocks\/\d+\/(\d+)-.*\.block$/.exec(path)?.[1]);

/** Which of these paths were not synced in this order, after the last write to a file that `isSource` accepts. `catalog` stands for its log file. */
function unsyncedAfter(
  earlier: readonly SystemCall[],
  isSource: (path: string) => boolean,
  due: string[],
): string[] {
  for (const { kind, path } of earlier.slice(
    earlier.findLastIndex((one) => one.kind === 'write' && isSource(one.path)),
  ))
    if (kind === 'sync' && due[0] === (isCatalog(path) ? 'catalog' : path)) due.shift();
  return due;
}

/** The step that a call takes, and what must be durable before it but is not. Unrelated work may run in the background. */
function judge(
  { kind, path, newPath, text }: SystemCall,
  cache: PageCache,
  earlier: readonly SystemCall[],
): [step: string, unsynced: string[]] | undefined {
  const [, ack, folder = ''] = /^write\(1<.*"(ack .*) in (.*)\\n"/.exec(text) ?? [];
  if (ack !== undefined) return [ack, cache.unsynced((one) => one.startsWith(folder) && isEssential(one))];
  if (kind === 'remove' && startOf(path) > 0) {
    const published = earlier.flatMap((one) => (one.kind === 'rename' ? one.newPath : []));
    const successor = published
      .slice(published.indexOf(path) + 1)
      .find((one) => startOf(one) <= startOf(path));
    return [
      'delete a block',
      successor ? cache.unsynced((one) => one === successor) : [`a successor of ${path}`],
    ];
  }
  if (kind !== 'rename') return undefined;
  if (startOf(newPath) > 0)
    return [
      'publish a block',
      unsyncedAfter(earlier, (one) => one === path, [path, dirname(path), 'catalog']),
    ];
  if (newPath.endsWith('.removed'))
    return [
      'delete a WAL segment',
      unsyncedAfter(earlier, (one) => dirname(one) === path && one.endsWith('.log'), ['catalog']),
    ];
  return isEssential(newPath)
    ? ['replace a file', unsyncedAfter(earlier, (one) => one === path, [path])]
    : undefined;
}

const steps = [
  ...[
    'identity',
    'power mark',
    'note',
    'bootstrap',
    'vote',
    'entry',
    'incident',
    'object',
    'samples',
    'deletion',
    'close',
    'earlier writes',
    'snapshot',
    'moved shard',
  ].map((what) => `ack ${what}`),
  ...['publish a block', 'delete a block', 'delete a WAL segment', 'replace a file'],
];

for (const engine of engineNames) {
  const skip = await skipUnlessTraceable(engine);
  test(`${engine}: data and its directories are synced before it is acknowledged or its source is deleted`, {
    skip,
  }, async (context) => {
    const root = testDirectory(context);
    const [strace = '', ...words] = straceWords(join(root, 'trace'));
    await promisify(execFile)(strace, [
      ...words,
      process.execPath,
      join(import.meta.dirname, 'writer.ts'),
      root,
      engine,
    ]);
    const calls = readCalls(join(root, 'trace')).filter(
      ({ text, path }) => text.startsWith('write(1<') || path.startsWith(root),
    );
    const [cache, taken, faults] = [new PageCache(), new Set<string>(), new Map<string, string>()];
    for (const [at, call] of calls.entries()) {
      const [step, unsynced = []] = judge(call, cache, calls.slice(0, at)) ?? [];
      if (step !== undefined) taken.add(step);
      for (const one of unsynced) if (!faults.has(one)) faults.set(one, `${step} before a sync of ${one}`);
      cache.apply(call);
    }
    assert.deepEqual([...faults.values()], []);
    assert.deepEqual(taken, new Set(steps));
  });
}
