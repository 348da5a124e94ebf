/**
 * A node under maintenance is not replaced while it is down. The maintenance is a Raft entry, and ends when
 * that expires.
 */
import type { ControlCommand } from './commands.ts';

export const maintenanceKey = (nodeId: string): string => `maintenance/${nodeId}`;

/** Without `untilMs`, ends the maintenance. */
export function setMaintenance(nodeId: string, untilMs: number | undefined): ControlCommand {
  const key = maintenanceKey(nodeId);
  const update =
    untilMs === undefined
      ? { remove: key }
      : { put: { key, payload: new Uint8Array(), expiresAtMs: untilMs } };
  return { kind: 'updateEntries', updates: [{ space: 'feature', ...update }] };
}
