/**
 * The only alert that is sent without a rule. No rule could report a full disk: while a shard stores no
 * samples, rules hold their state, and the nodes' own metrics may be among the refused samples.
 */
import { type OutgoingOptions, outgoingLabels, type PostedAlert } from '../../alerts/rules/index.ts';
import type { ClusterParts } from '../../cluster/index.ts';
import { type Clock, errorText, type Logger, repeat, type Timer } from '../../lib/base/index.ts';
import { Labels } from '../../lib/model/index.ts';
import { fullOwners } from '../../storage/shards/index.ts';
import type { ClusterStatus } from './cluster_status.ts';

const checkMs = 10_000;
/** Other replicas take over from a full disk well within this time. */
const pendingMs = 30_000;
const lifetimeMs = 4 * 60_000;
const labels = Labels.fromRecord({ alertname: 'TorchringDiskFull', severity: 'critical' });

interface Deps {
  readonly cluster: ClusterParts<'members' | 'nodeId' | 'shards'>;
  readonly status: Pick<ClusterStatus, 'view'>;
  /** Undefined until the node is configured. */
  readonly outgoing: () => OutgoingOptions | undefined;
  readonly send: (alerts: readonly PostedAlert[]) => Promise<unknown>;
  readonly clock: Clock;
  readonly log: Logger;
}

const isoTime = (timeMs: number): string => new Date(timeMs).toISOString();

export function watchFullDisks(deps: Deps): Timer {
  const { cluster, send, clock, log } = deps;
  let sinceMs: number | undefined;
  let sent: PostedAlert | undefined;
  const check = async (): Promise<void> => {
    const table = cluster.shards.table();
    if (table === undefined) return;
    const full = cluster.members
      .all()
      .filter(({ state, meta }) => meta.isDiskFull && ['alive', 'suspect'].includes(state));
    const owners = fullOwners(
      table,
      full.map(({ meta }) => meta.id),
    );
    if (owners.length === 0) {
      sinceMs = undefined;
      if (sent !== undefined) await send([{ ...sent, endsAt: isoTime(clock.nowMs()) }]);
      sent = undefined;
      return;
    }
    sinceMs ??= clock.monotonicMs();
    // Only the owner of shard 0 sends the alert.
    if (clock.monotonicMs() < sinceMs + pendingMs || table.shards[0]?.owner !== cluster.nodeId) return;
    sent = await firingAlert(owners, sent?.startsAt ?? isoTime(clock.nowMs()), deps);
    if (sent !== undefined) await send([sent]);
  };
  return repeat(clock, checkMs, () =>
    check().catch((error: unknown) =>
      log.warn({ err: errorText(error) }, 'Failed to send the alert about full disks; retrying'),
    ),
  );
}

/** Undefined if relabeling drops it. */
async function firingAlert(
  owners: readonly string[],
  startsAt: string,
  deps: Deps,
): Promise<PostedAlert | undefined> {
  const outgoing = deps.outgoing();
  const relabeled = outgoing && outgoingLabels(labels, outgoing);
  if (outgoing === undefined || relabeled === undefined) return undefined;
  const { problems } = (await deps.status.view()).verdict;
  const errors = problems
    .filter(({ severity, code }) => severity === 'error' || code === 'split_stalled')
    .map(({ code, nodes, reason, remedy }) => `${[code, ...nodes].join(' ')}: ${reason}. ${remedy}`);
  return {
    labels: relabeled.toRecord(),
    annotations: {
      summary: `The disk of ${owners.join(', ')} is full or failing. Samples are lost, and no other alert can fire or resolve.`,
      description: errors.join('\n'),
      runbook: 'docs/troubleshoot/disks.md#a-full-disk',
    },
    startsAt,
    endsAt: isoTime(deps.clock.nowMs() + lifetimeMs),
    generatorURL: outgoing.externalUrl,
  };
}
