/** The control thread's part in rule evaluation: Raft, the dispatcher and the query log. It never sees a rule's results. */

import type { PostedAlert } from '../../alerts/rules/index.ts';
import { namespaceOf } from '../../alerts/state/index.ts';
import type { ClusterNode, KeyedEntry, ShardFence } from '../../cluster/index.ts';
import { type ActorProps, type Behavior, settle } from '../../lib/runtime/index.ts';
import type { RefusedSeries } from '../../storage/ingest/index.ts';
import type { PresentTable } from '../../storage/shards/index.ts';
import type { QueryRecord } from '../query/query_accounting.ts';
import type { ConfirmedTable, RuleSupportMessage } from './messages.ts';

const commitDeadlineMs = 2_000;
/** Every rule of the node may have a request waiting. */
const mailboxMax = 65_536;

export interface RuleSupportDeps {
  readonly cluster: Pick<ClusterNode, 'keyed' | 'propose' | 'table'>;
  readonly table: Pick<PresentTable, 'ready' | 'ageMs'>;
  readonly sendAlerts: (
    alerts: readonly PostedAlert[],
    fence: ShardFence,
    consumer?: string,
  ) => Promise<void>;
  readonly refusedSeries: (metrics: readonly string[] | undefined) => Promise<readonly RefusedSeries[]>;
  readonly logQuery: (record: QueryRecord) => void;
}

class RuleSupportBehavior implements Behavior<RuleSupportMessage> {
  readonly #deps: RuleSupportDeps;
  /** Cached until the next microtask, because many groups load their state at once after a failover. */
  #byNamespace: Map<string, KeyedEntry[]> | undefined;

  constructor(deps: RuleSupportDeps) {
    this.#deps = deps;
  }

  receive(message: RuleSupportMessage): void {
    const { cluster, sendAlerts, logQuery } = this.#deps;
    switch (message.type) {
      case 'load':
        message.replyTo.ok(this.#load(message.namespaces));
        break;
      case 'commit': {
        const { updates, fence, replyTo } = message;
        settle(cluster.propose({ kind: 'updateEntries', updates, fence }, commitDeadlineMs), replyTo);
        break;
      }
      case 'post':
        settle(sendAlerts(message.alerts, message.fence, message.consumer), message.replyTo);
        break;
      case 'confirmTable':
        settle(this.#confirmTable(), message.replyTo);
        break;
      case 'refusedSeries':
        settle(this.#deps.refusedSeries(message.metrics), message.replyTo);
        break;
      case 'logQuery':
        logQuery(message.record);
        break;
    }
  }

  #load(namespaces: readonly string[]): KeyedEntry[] {
    if (this.#byNamespace === undefined) {
      this.#byNamespace = Map.groupBy(this.#deps.cluster.keyed('rule').entries(), ({ key }) =>
        namespaceOf(key),
      );
      queueMicrotask(() => {
        this.#byNamespace = undefined;
      });
    }
    return namespaces.flatMap((namespace) => this.#byNamespace?.get(namespace) ?? []);
  }

  async #confirmTable(): Promise<ConfirmedTable | undefined> {
    const { cluster, table } = this.#deps;
    if (!(await table.ready(Number.POSITIVE_INFINITY))) return undefined;
    return { version: cluster.table()?.version ?? 0, ageMs: table.ageMs };
  }
}

export function ruleSupportProps(deps: RuleSupportDeps): ActorProps<RuleSupportMessage> {
  return { kind: 'rule_support', create: () => new RuleSupportBehavior(deps), mailboxMax };
}
