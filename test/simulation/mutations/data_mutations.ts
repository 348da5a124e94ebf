/** Ways to break the data plane, each as the smallest change of its source. The simulator of whole nodes has to catch each one that names no test. */
import type { Edit, Mutation } from './mutations.ts';

const inSource =
  (file: string) =>
  (find: string, replace: string): Edit => ({ file: `../${file}.ts`, find, replace });
const owner = inSource('storage/replication/machine/step');
const follower = inSource('storage/replication/stale_frame');
const progress = inSource('storage/replication/machine/progress');
const sync = inSource('storage/replication/sync/sync');
const handOver = inSource('storage/replication/handoff');
const scrapes = inSource('actors/scrape/scrape_manager');
const tableView = inSource('storage/shards/table_view');

const broken = (name: string, ...edits: readonly Edit[]): Mutation => ({ name: `data: ${name}`, edits });

export const dataMutations: readonly Mutation[] = [
  broken('acknowledges before replication', progress('if (isAwaited(state, follower)) {', 'if (false) {')),
  {
    ...broken(
      'skips fencing',
      follower('return entry.epoch > epoch || entry.owner === self || !isReplica;', 'return false;'),
    ),
    test: 'src/storage/replication/followed_shards.test.ts',
  },
  {
    ...broken(
      'gives up on a late replica and does not shrink the set',
      owner(
        'const isMember = isInSync(state, follower);',
        'if (isLate) return release(state, follower); const isMember = isInSync(state, follower);',
      ),
      // The ledger has to notice, not the assertion.
      progress('check(state, !isInSync(state, follower), ', 'check(state, true, '),
    ),
    test: 'src/storage/replication/replication.test.ts',
  },
  broken(
    'a replica joins before it has caught up',
    inSource('storage/replication/sync/follower_sync')('await sync.send(missing);', 'break;'),
  ),
  broken('hands a shard over to who is not level', {
    file: 'ring/table.ts',
    find: 'present.filter((id) => this.#survivors.includes(id));',
    replace: 'present;',
  }),
  broken('hands off nothing', handOver('await this.#send(store, isOver);', ';')),
  broken(
    'hands off within the out-of-order window only',
    inSource('storage/replication/inbound_stream')('bypassOutOfOrder: this.#isHandoff,', ''),
  ),
  broken('syncs no blocks', sync('await this.#route.sendBlock(copy);', '')),
  broken('syncs no head', sync('await this.#sendHead();', '')),
  broken(
    'resumes the WAL too late',
    inSource('storage/tsdb/wal/stamp_log')('- stamp.number + 1);', '- stamp.number + 2);'),
  ),
  {
    ...broken('sends the whole shard after every outage', sync('source.isOldest(from);', 'true;')),
    test: 'src/storage/replication/sync/sync.test.ts',
  },
  {
    ...broken(
      'trusts an older copy of its disk',
      inSource('storage/replication/sync/probe')('if (isAhead && ', 'if (false && '),
    ),
    test: 'test/simulation/nodes/scenarios/cluster/authority.test.ts',
    testName: 'worker stalls',
  },
  {
    ...broken('stays in sync without its disk', {
      file: 'control/control_state.ts',
      find: 'withoutDisk(entry, command.nodeId, this.version > version04)',
      replace: 'entry',
    }),
    test: 'src/cluster/control/control_state.test.ts',
  },
  {
    ...broken('stays in sync without what it had not synced', {
      file: 'storage/disk_reporter.ts',
      find: 'lostPowerSinceMs !== undefined',
      replace: 'false',
    }),
    test: 'test/simulation/nodes/scenarios/storage/power.test.ts',
  },
  broken(
    'counts a shard at each of its holders',
    tableView('more.length === 0 ? whole : scattered.first', 'whole'),
  ),
  {
    ...broken(
      'answers by an old table and does not say so',
      inSource('actors/query/query_service')('await this.#ready(left())', '{}'),
    ),
    test: 'test/simulation/nodes/scenarios/random/regressions.test.ts',
    testName: 'wakes cut off',
  },
  broken(
    'a former owner goes on scraping',
    scrapes('(isLocal || this.#view.owns(shard)) && ', ''),
    inSource('actors/discovery/target_assigner')('former[i]?.remove(job.name, target);', ''),
  ),
  broken(
    'a move leaves stale markers',
    inSource('collect/staleness/ended_series')(
      'if (timeMs >= completedMs) return;',
      'mark(markers, series, timeMs + 1);',
    ),
  ),
  broken(
    'each node has offsets of its own',
    scrapes('xxHash64([deps.clusterName])', 'xxHash64([view.self])'),
  ),
  {
    ...broken(
      'a replica applies a missed deletion to what was written after it',
      inSource('storage/replication/shard_actor')(
        "this.#applyDeletions();\n    if (message.type !== 'event')",
        "if (message.type === 'awaitDeletions') this.#applyDeletions();\n    if (message.type !== 'event')",
      ),
    ),
    test: 'test/simulation/nodes/scenarios/storage/deletion.test.ts',
    testName: 'a restore after a deletion',
  },
  {
    ...broken(
      "drops a sender's backlog from before the first stored sample",
      inSource('storage/ingest/senders/coverage')(
        'const sinceMs =',
        'if (before === undefined) return true; const sinceMs =',
      ),
    ),
    test: 'src/storage/ingest/senders/sender_choice.test.ts',
  },
  {
    ...broken(
      "stores one sender's staleness marker of a native histogram",
      inSource('storage/ingest/senders/sample')(
        'isStaleAt(columns, at)',
        'isStaleAt({ values: columns.values }, at)',
      ),
    ),
    test: 'src/storage/ingest/senders/shard_senders.test.ts',
  },
  {
    ...broken(
      'totals of deltas start again when their job is spread',
      inSource('storage/replication/shard_actor')('earlierTotals: options?.earlierTotals,', ''),
    ),
    test: 'test/simulation/nodes/scenarios/storage/gaps.test.ts',
    testName: 'job was spread',
  },
];
