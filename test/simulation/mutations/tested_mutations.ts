/** Breaks that once passed every test, and fixes that a regression test must miss. Each names the test that has to fail. */
import type { Mutation } from './mutations.ts';

type Row = readonly [name: string, file: string, find: string, replace: string, testName?: string];

const noticedBy = (kind: string, test: string, ...rows: readonly Row[]): Mutation[] =>
  rows.map(([name, file, find, replace, testName]) => ({
    name: `${kind}: ${name}`,
    edits: [{ file: `../${file}.ts`, find, replace }],
    test,
    ...(testName && { testName }),
  }));

export const testedMutations: readonly Mutation[] = [
  ...noticedBy(
    'sync',
    'test/stress/durability/stores.test.ts',
    [
      'the WAL',
      'storage/tsdb/abstract_level_engine',
      '[...operations], { sync }',
      '[...operations], { sync: false }',
      '^level',
    ],
    [
      'the WAL of RocksDB',
      'storage/tsdb/rocks_engine',
      '_writeSync(options);',
      '_writeSync({ sync: false });',
      '^rocksdb',
    ],
    ['the Raft log', 'cluster/storage/control_writer', '{ sync: true }', '{ sync: false }', '^level'],
    ['block files', 'lib/disk/file_tree', 'if (isSynced) await file.datasync();', '', '^level'],
    [
      'the names of block files',
      'lib/disk/file_tree',
      'await unlessMissing(syncDirectory(this.#path(folder)));',
      '',
      '^level',
    ],
    [
      'the catalog',
      'storage/tsdb/block/stored/block_storage',
      'digests)], true);\n    if (header.file',
      'digests)], false);\n    if (header.file',
      '^level',
    ],
    ['deletions', 'storage/tsdb/shard/maintenance/deletions', 'sync: true, ', '', '^level'],
    ['the former log file of an engine', 'lib/disk/log_syncer', 'logs.slice(0, -1)', '[]', '^level'],
    ['new directories', 'lib/disk/files', 'await syncDirectory(dirname(made));', ';', '^level'],
    ['replaced files', 'lib/disk/files', 'contents, { flush: true }', 'contents', '^level'],
  ),
  ...noticedBy('access', 'test/e2e/access/two_teams.test.ts', [
    'exemplars ignore the scope',
    'query/distributed/scoped_shards',
    'exemplars(scoped(request)',
    'exemplars(request',
  ]),
  ...noticedBy(
    'regression',
    'test/simulation/nodes/regressions.test.ts',
    [
      'deleted scrapes are a gap',
      'actors/scrape/scrape_gaps',
      'this.#deps.view.deletions.after(0)',
      '[]',
      'deleted just before',
    ],
    [
      'an uncompared clock refuses samples',
      'lib/base/node_clock',
      'return this.clusterOriginMs === undefined &&',
      'return false &&',
      'wrong clock',
    ],
  ),
];
