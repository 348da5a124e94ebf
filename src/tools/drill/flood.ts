/** Sends more writes than a cluster can take, as senders do that deliver their backlog after an outage. */
import { setMaxListeners } from 'node:events';
import { type Clock, pause } from '../../lib/base/index.ts';
import type { Connection } from './connection.ts';
import { writeRequest } from './samples.ts';

export const floodSenders = 1_000;
const samplesPerSeries = 300;
/** Prometheus' default, and the node's Retry-After. */
const [deadlineMs, retryMs] = [30_000, 2_000];

export interface FloodCounts {
  accepted: number;
  refused: number;
  failed: number;
}

/** All senders repeat one request, because encoding takes as long as storing. Each has its own connection. */
export async function flood(
  senders: readonly Connection[],
  clock: Clock,
  signal: AbortSignal,
): Promise<FloodCounts> {
  const startMs = clock.nowMs() - samplesPerSeries;
  const batches = Array.from({ length: samplesPerSeries }, (_, number) => ({
    number,
    timeMs: startMs + number,
  }));
  const request = { ...writeRequest('flood', batches, deadlineMs), signal };
  const counts = { accepted: 0, refused: 0, failed: 0 };
  setMaxListeners(0, signal);
  const send = async (sender: Connection): Promise<void> => {
    for (;;) {
      const { status = 0 } = (await sender.request(request).catch(() => undefined)) ?? {};
      if (signal.aborted) return;
      if (status === 204) counts.accepted++;
      else {
        counts[status === 503 ? 'refused' : 'failed']++;
        await pause(clock, retryMs, signal);
      }
    }
  };
  await Promise.all(senders.map(send));
  return counts;
}
