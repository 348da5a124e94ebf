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
    'regression',
    'test/simulation/nodes/authority.test.ts',
    [
      'a restart ends the doubt',
      'cluster/verification_note',
      'else note.replicas.since = saved;',
      '',
      'more restarts',
    ],
    [
      'a backup gives up on a peer that is down',
      'storage/transfer/shard_reads',
      'gap.nodes?.length',
      'false',
      'a backup waits',
    ],
    ['a verified replica is not preferred', 'storage/shards/table_view', 'sure ?? ', '', 'prefer'],
    ['the gaps of the Raft log are ignored', 'services/gaps/gap_keeper', '...logged, ', '', 'logins'],
    [
      'a probation delays the catch-up',
      'cluster/health/health_keeper',
      'facts.hasTrials === true',
      'false',
      'probation',
    ],
    ['an old gap leaves steps empty', 'query/serving/queries', ', gapsFromMs: spec.startMs', '', 'old gap'],
    [
      'a backfill leaves its gap',
      'cli/commands/rules/backfill',
      'if (fillsGaps) ',
      'if (false) ',
      'backfill',
    ],
  ),
  ...noticedBy('regression', 'src/cluster/control/table_keeper.test.ts', [
    'an unreported empty disk becomes the last replica',
    'cluster/ring/table',
    'if (this.#awaitsReport()) return entry;',
    '',
  ]),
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
    'access',
    'src/server/access/permits.test.ts',
    [
      "a group's selectors apply in every named tenant",
      'server/access/permits',
      'named.filter((one) => tenants?.includes(one) ?? true)',
      'named',
    ],
    ['a silence gets no tenant', 'server/access/permits', '...(hasMatcher &&', '...(false &&'],
    ['acts for a team without its tenants', 'server/access/teams', 'return hasTenants && ', 'return '],
  ),
  ...noticedBy(
    'acknowledgement',
    'src/storage/replication/machine/step.test.ts',
    ['by an earlier stream', 'storage/replication/machine/step', ' && progress.stream === event.stream', ''],
    [
      'without a proposed replica',
      'storage/replication/machine/state',
      ' || follower.joining !== undefined',
      '',
    ],
    ['across epochs', 'storage/replication/machine/step', ' || entry.epoch !== before.epoch', ''],
    [
      'before a former replica knows of the move',
      'storage/replication/machine/step',
      'fence === undefined ? 1 : 2',
      '1',
    ],
    ['after a second move', 'storage/replication/machine/step', 'state.fence?.nodes ?? []', '[]'],
  ),
  ...noticedBy(
    'sync',
    'src/storage/tsdb/group_commit_sync.test.ts',
    [
      'the last write of an idle store',
      'storage/tsdb/group_commit',
      'this.#unsynced.length === 0 || isBlocked',
      'true',
    ],
    ['a write that shares its group', 'storage/tsdb/group_commit', 'works.some(', 'works.every('],
    ['a write during a flush', 'storage/tsdb/group_commit', 'noted - (this.#noted', 'noted + (this.#noted'],
  ),
  ...noticedBy(
    'deletion',
    'src/storage/tsdb/shard/maintenance/deletions.test.ts',
    [
      'spares its last millisecond',
      'storage/tsdb/shard/maintenance/deletions',
      'timeMs <= toMs',
      'timeMs < toMs',
    ],
    ['of flushed samples is not logged', 'storage/tsdb/shard/maintenance/deletions', ' && !mayBeFlushed', ''],
  ),
  ...noticedBy(
    'expiry',
    'src/storage/tsdb/retention/store_time.test.ts',
    ['a new store trusts its clock', 'storage/tsdb/retention/store_time', ' + newStoreWaitMs', ''],
    ["ignores the cluster's time", 'storage/tsdb/retention/store_time', 'Math.min(ownMs,', 'Math.max(ownMs,'],
    [
      'believes a second jump',
      'storage/tsdb/retention/confirmed_time',
      'Math.min(wallMs, time.candidateMs',
      'Math.max(wallMs, time.candidateMs',
    ],
  ),
  ...noticedBy('regression', 'src/actors/scrape/store_scrape.test.ts', [
    'a scrape that is overtaken at once is lost',
    'actors/scrape/store_scrape',
    ' || (sink.newestMs ?? 0) > scrapeMs',
    '',
  ]),
  ...noticedBy(
    'regression',
    'src/cluster/disk_reporter.test.ts',
    [
      'a follower that left with its data causes a power gap',
      'cluster/disk_reporter',
      ' && !disks.leftWithData.has(shard)',
      '',
    ],
    [
      'a move after the report causes a power gap',
      'cluster/disk_reporter',
      'atReport = disks.tableAtPowerReport',
      'atReport = state.table',
    ],
  ),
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
  ...noticedBy('regression', 'src/storage/tsdb/retention/downsample.test.ts', [
    'a late sample stays beside its summary',
    'storage/tsdb/retention/downsample',
    ') > resolutionMs',
    ') >= resolutionMs',
  ]),
  ...noticedBy(
    'regression',
    'src/remote/agent.test.ts',
    [
      'an agent deletes by an old position',
      'storage/tsdb/shard/tsdb_shard',
      'Math.min(timeMs, neededFromMs())',
      '(neededFromMs(), timeMs)',
    ],
    ['an agent drops a late sample', 'storage/tsdb/shard/tsdb_shard', 'neededFromMs() < floorMs', 'false'],
    [
      'an agent truncates a late record',
      'storage/tsdb/shard/shard_head',
      'sparesLate ? throughSequence : ',
      '',
    ],
  ),
];
