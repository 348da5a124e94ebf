/** The control thread's part in rule evaluation: Raft, the dispatcher and the query log. It never sees a rule's results. */

import type { PostedAlert } from '../../alerts/rules/index.ts';
import { namespaceOf } from '../../alerts/state/index.ts';
import type { ClusterParts, KeyedEntry, ShardFence } from '../../cluster/index.ts';
import type { Calls } from '../../lib/calls/index.ts';
import type { ActorProps } from '../../lib/runtime/index.ts';
import { refusedSeriesCall } from '../../storage/ingest/index.ts';
import type { PresentTable } from '../../storage/shards/index.ts';
import type { QueryRecord } from '../query/query_accounting.ts';
import { skippedTargetsCall } from '../scrape/skipped_targets.ts';
import {
  commitStateCall,
  confirmTableCall,
  loadStateCall,
  missingSamplesCall,
  postAlertsCall,
  type RuleSupportMessage,
} from './messages.ts';

const commitDeadlineMs = 2_000;
/** Every rule of the node may have a request waiting. */
const mailboxMax = 65_536;

export interface RuleSupportDeps {
  readonly calls: Calls;
  readonly cluster: ClusterParts<'members' | 'raft' | 'shards'>;
  readonly table: Pick<PresentTable, 'ready' | 'ageMs'>;
  readonly sendAlerts: (
    alerts: readonly PostedAlert[],
    fence: ShardFence,
    consumer?: string,
  ) => Promise<number | undefined>;
  readonly logQuery: (record: QueryRecord) => void;
}

export function ruleSupportProps(deps: RuleSupportDeps): ActorProps<RuleSupportMessage> {
  const { calls, cluster, table, sendAlerts, logQuery } = deps;
  /** Cached until the next microtask, because many groups load their state at once after a failover. */
  let byNamespace: Map<string, KeyedEntry[]> | undefined;
  calls.handle(loadStateCall, (namespaces) => {
    if (byNamespace === undefined) {
      byNamespace = Map.groupBy(cluster.raft.keyed('rule').entries(), ({ key }) => namespaceOf(key));
      queueMicrotask(() => {
        byNamespace = undefined;
      });
    }
    return namespaces.flatMap((namespace) => byNamespace?.get(namespace) ?? []);
  });
  calls.handle(commitStateCall, (state) =>
    cluster.raft.propose({ kind: 'updateEntries', ...state }, commitDeadlineMs),
  );
  calls.handle(postAlertsCall, ({ alerts, fence, consumer }) => sendAlerts(alerts, fence, consumer));
  calls.handle(confirmTableCall, async () => {
    if (!(await table.ready(Number.POSITIVE_INFINITY))) return undefined;
    return { version: cluster.shards.table()?.version ?? 0, ageMs: table.ageMs };
  });
  // A node's other workers still report their skipped scrapes while one is hung.
  calls.handleBeforeWorkers(skippedTargetsCall, () => []);
  // A node that does not respond adds nothing: its silence says nothing about any series.
  calls.handle(missingSamplesCall, async (metrics) => {
    const nodes = cluster.members.all().flatMap(({ state, meta }) => (state === 'alive' ? meta.id : []));
    const [refused, skipped] = await Promise.all([
      calls.all(refusedSeriesCall, { metrics }, { nodes }),
      calls.all(skippedTargetsCall, undefined, { nodes }),
    ]);
    return { refused: refused.results, skipped: skipped.results };
  });
  const receive = (message: RuleSupportMessage): void =>
    message.type === 'logQuery' ? logQuery(message.record) : calls.receive(message);
  return { kind: 'rule_support', create: () => ({ receive }), mailboxMax };
}
