/** The nodes' size reports in Raft. There they outlast a change of leader, and tell the size of a lost node's shards. */
import type { SizeReport, SizeReports } from '../ring/size_reports.ts';
import type { ControlCommand, KeyedEntry } from './commands.ts';

export function putSizeReport(
  nodeId: string,
  report: SizeReport,
  forgotten: readonly string[],
): ControlCommand {
  const payload = new TextEncoder().encode(JSON.stringify(report));
  const put = { key: nodeId, payload, expiresAtMs: Number.MAX_SAFE_INTEGER };
  const removals = forgotten.map((id) => ({ space: 'size' as const, remove: id }));
  return { kind: 'updateEntries', updates: [{ space: 'size', put }, ...removals] };
}

const parsed = new WeakMap<KeyedEntry, SizeReport>();

export function sizeReportsIn(entries: Iterable<KeyedEntry>): SizeReports {
  const reports = new Map<string, SizeReport>();
  for (const entry of entries) {
    const report: SizeReport = parsed.get(entry) ?? JSON.parse(new TextDecoder().decode(entry.payload));
    parsed.set(entry, report);
    reports.set(entry.key, report);
  }
  return reports;
}
