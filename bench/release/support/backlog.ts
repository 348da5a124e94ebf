/** A Prometheus with a backlog in one queue, which waits for each response, beside small writes. Three nodes behind a balancer. */
import { setTimeout as sleep } from 'node:timers/promises';
import { Labels } from '../../../src/lib/model/index.ts';
import { assertStored } from '../../cluster/support/scattered_writes.ts';
import { encodeLabels, Requests } from '../../kubernetes/support/history.ts';
import { looped, recordedMs, recordingOf } from '../../kubernetes/support/recording.ts';
import { deliver, replay, samplesIn, startReceivers } from '../../kubernetes/support/replay.ts';
import { intervalMs } from '../../kubernetes/support/series.ts';
import type { PeerProcess } from '../../peers/process.ts';
import { type Load, phases } from './load.ts';
import { median } from './statistics.ts';

/** The sender's rate depends on the size of a request, not on that of the cluster that it scrapes. */
const recordingScale = 0.2;
/** Each sends once a second. */
const smallSenders = 30;
const smallSeries = 20;
/** The small writes begin so much earlier, in case a node adapts to the traffic that it has seen. */
const leadMs = 1_000;
const warmUpPhases = 1;

function smallWrite(sender: number): Uint8Array<ArrayBuffer> {
  const requests = new Requests();
  for (let i = 0; i < smallSeries; i++) {
    const labels = Labels.fromRecord({ __name__: 'small', job: 'small', instance: `${sender}-${i}` });
    requests.add(encodeLabels(labels), Date.now(), 1, () => i);
  }
  return [...requests.take()][0] as Uint8Array<ArrayBuffer>;
}

/** Resolves with the duration of each request. */
async function sendSmallWrites(nodes: readonly PeerProcess[], signal: AbortSignal): Promise<number[]> {
  const durations: number[] = [];
  const send = async (sender: number): Promise<void> => {
    await sleep((1000 * sender) / smallSenders);
    for (let turn = sender; !signal.aborted; turn++) {
      const startMs = performance.now();
      await deliver(nodes[turn % nodes.length] as PeerProcess, smallWrite(sender));
      durations.push(performance.now() - startMs);
      await sleep(Math.max(1, startMs + 1000 - performance.now()), undefined, { signal }).catch(
        () => undefined,
      );
    }
  };
  await Promise.all(Array.from({ length: smallSenders }, (_, sender) => send(sender)));
  return durations;
}

export const backlog: Load = {
  measures: { 'a request of the backlog': { unit: 'ms' }, 'a small write': { unit: 'ms' } },
  warmUpPhases,
  async prepare() {
    const recording = await recordingOf(recordingScale, 1);
    // One round of scrapes, so that the phases are alike.
    const length = Math.round((recording.requests.length * intervalMs) / recordedMs);
    const warmUpLength = 10 * length;
    const requestAt = looped(recording, warmUpLength + (warmUpPhases + phases) * length);
    const slice = (first: number, count: number) =>
      Array.from({ length: count }, (_, i) => requestAt(first + i));
    const warmUp = slice(0, warmUpLength);
    return async ({ scope, ...place }) => {
      const layout = { nodes: 3, workers: 1, isSpread: false };
      const { nodes } = scope.adopt(await startReceivers(layout, place), (started) => started.kill());
      await replay(nodes, warmUp);
      let [sent, smallWrites] = [samplesIn(warmUp), 0];
      return {
        async phase(index) {
          const requests = slice(warmUpLength + index * length, length);
          const end = new AbortController();
          const sendBacklog = async (): Promise<number> => {
            await sleep(leadMs);
            const startMs = performance.now();
            for (const [i, { body }] of requests.entries())
              await deliver(nodes[i % nodes.length] as PeerProcess, body);
            return (performance.now() - startMs) / length;
          };
          const [requestMs, smallMs] = await Promise.all([
            sendBacklog().finally(() => end.abort()),
            sendSmallWrites(nodes, end.signal),
          ]);
          sent += samplesIn(requests);
          smallWrites += smallMs.length;
          return { 'a request of the backlog': requestMs, 'a small write': median(smallMs) };
        },
        async work() {
          await assertStored(nodes, sent + smallWrites * smallSeries);
          return `${sent} samples of the backlog are stored`;
        },
      };
    };
  },
};
