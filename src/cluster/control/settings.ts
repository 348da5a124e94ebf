/**
 * Each node commits its values of the cluster-wide settings. For a setting that can destroy data, replicas or
 * notifications, the largest value applies. It is therefore lowered only when all nodes agree, whichever of
 * them leads.
 */
import type { ControlCommand, KeyedEntry } from './commands.ts';
import type { ControlMember } from './members.ts';

/** Stands for a duration or a count without a limit. */
export const unlimitedMs: number = Number.MAX_SAFE_INTEGER;

export interface SafeguardedSettings {
  readonly copies: number;
  readonly retentionMs: number;
  readonly pushTtlMs: number;
  readonly alertsPerName: number;
}

export interface NodeSettings extends SafeguardedSettings {
  /** By flag name, the values that are not the default. */
  readonly texts: Readonly<Record<string, string>>;
}

export const settingsKey = (nodeId: string): string => `settings/${nodeId}`;

export function putSettings(
  nodeId: string,
  settings: NodeSettings,
  forgotten: readonly string[],
): ControlCommand {
  const payload = new TextEncoder().encode(JSON.stringify(settings));
  const put = { key: settingsKey(nodeId), payload, expiresAtMs: unlimitedMs };
  const removals = forgotten.map((id) => ({ space: 'feature' as const, remove: settingsKey(id) }));
  return { kind: 'updateEntries', updates: [{ space: 'feature', put }, ...removals] };
}

const parsed = new WeakMap<KeyedEntry, NodeSettings>();

export function settingsIn(entry: KeyedEntry | undefined): NodeSettings | undefined {
  if (entry !== undefined && !parsed.has(entry))
    parsed.set(entry, JSON.parse(new TextDecoder().decode(entry.payload)));
  return entry && parsed.get(entry);
}

/** By node ID. Nodes that are down count until they are drained or forgotten; witnesses never do. */
export function committedSettings(
  members: readonly ControlMember[],
  entryOf: (key: string) => KeyedEntry | undefined,
): Map<string, NodeSettings> {
  const found = new Map<string, NodeSettings>();
  for (const { id, role, status } of members) {
    const counts = role === 'node' && (status === 'active' || status === 'draining');
    const settings = counts ? settingsIn(entryOf(settingsKey(id))) : undefined;
    if (settings !== undefined) found.set(id, settings);
  }
  return found;
}

/** 0 if there is none. */
export function largestSetting(all: Iterable<NodeSettings>, name: keyof SafeguardedSettings): number {
  return Math.max(0, ...Array.from(all, (settings) => settings[name]));
}
