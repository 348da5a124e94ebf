/** A group in the form of a rule file, as the rules API returns it. Texts are unchanged, and unset fields are left out. */
import { formatDuration } from '../../lib/model/index.ts';
import type { GroupDefinition } from './config.ts';

const duration = (ms: number | undefined): string | undefined =>
  ms === undefined ? undefined : formatDuration(ms);
const nonEmpty = (map: object): object | undefined => (Object.keys(map).length > 0 ? map : undefined);

export function groupDocument(group: GroupDefinition): object {
  return {
    name: group.name,
    interval: duration(group.intervalMs || undefined),
    evaluation_delay: duration(group.writtenOffsets?.evaluationDelayMs),
    query_offset: duration((group.writtenOffsets ?? group).queryOffsetMs),
    limit: group.limit || undefined,
    labels: nonEmpty(group.labels),
    source_tenants: group.sourceTenants,
    align_evaluation_time_on_interval: group.isAligned,
    partial_data: group.partialData,
    rules: group.rules.map((rule) => ({
      record: rule.record || undefined,
      alert: rule.alert || undefined,
      expr: rule.expr,
      for: duration(rule.forMs || undefined),
      keep_firing_for: duration(rule.keepFiringForMs || undefined),
      labels: nonEmpty(rule.labels),
      annotations: nonEmpty(rule.annotations),
      metadata: rule.metadata && {
        help: rule.metadata.help || undefined,
        type: rule.metadata.type || undefined,
        unit: rule.metadata.unit || undefined,
      },
    })),
  };
}
