/** A worker reads each uploaded dashboard, because parsing megabytes would stall the control thread. */
import { type CallHandlers, type LocalCall, localCall } from '../../lib/calls/index.ts';
import type { PackedDashboard } from './pack.ts';

export const jsonBytesMax: number = 5 * 1024 * 1024;

export const packCall: LocalCall<string, PackedDashboard> = localCall('packDashboard', {
  deadlineMs: 20_000,
});

export function handleDashboardCall({ calls }: { calls: CallHandlers }): void {
  calls.handle(packCall, async (text) => (await import('./pack.ts')).packDashboard(text, jsonBytesMax));
}
