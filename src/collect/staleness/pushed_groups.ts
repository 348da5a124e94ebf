/**
 * Pushed groups as writers. The Raft state lists them, and the node that stores their samples looks for leftovers when it
 * begins to store them. `push_time_seconds` shows the runs of a group, and its value shows whether the group has changed.
 */
import { isStaleNaN, type Labels, type SeriesColumns } from '../../lib/model/index.ts';
import { selectorOf, type TargetWriter, writerId } from './writer.ts';

export const pushHeartbeatName = 'push_time_seconds';

export interface PushWriterChange {
  /** The groups that exist or were removed recently. Other series of the same name come from other Pushgateways. */
  readonly groupIds: readonly string[];
  /** The timestamp of this node's first write. */
  readonly firstMs: number;
  /** The timestamp at which it has stored all groups. */
  readonly completedMs: number;
  readonly intervalMs: number;
}

export const pushedGroupId = (groupingLabels: Labels): string => writerId(...groupingLabels.flat);

export function pushedWriter(heartbeat: Labels, intervalMs: number): TargetWriter {
  const labels = heartbeat.withoutMetricName();
  return {
    kind: 'target',
    id: pushedGroupId(labels),
    job: labels.get('job'),
    intervalMs,
    selector: selectorOf(labels),
    heartbeat: heartbeat.flat,
    isShared: false,
    tracksTimestamps: false,
  };
}

/** The groups that were removed or pushed again after the former writer had last stored them. */
export function changedGroups(
  heartbeats: readonly SeriesColumns[],
  change: PushWriterChange,
): TargetWriter[] {
  const { firstMs, completedMs, intervalMs } = change;
  const ids = new Set(change.groupIds);
  return heartbeats
    .filter(({ timestamps, values }) => {
      const before = timestamps.findLastIndex((timeMs) => timeMs < firstMs);
      if (before < 0 || isStaleNaN(values, before)) return false;
      // The other side of a network partition has gone on storing an older push.
      const isMixed = values.some((value, i) => value < (values[i - 1] ?? 0));
      return isMixed || (timestamps.at(-1) ?? 0) < completedMs || values.at(-1) !== values[before];
    })
    .map(({ labels }) => pushedWriter(labels, intervalMs))
    .filter(({ id }) => ids.has(id));
}
