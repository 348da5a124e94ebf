/** The recorded requests of a real Prometheus, at saturation. */
import { assertStored } from '../../cluster/support/scattered_writes.ts';
import { looped, recordingOf, type WriteRequest } from '../../kubernetes/support/recording.ts';
import { type ReceiverLayout, replay, samplesIn, startReceivers } from '../../kubernetes/support/replay.ts';
import { type Load, memoryUnderLoad, phases } from './load.ts';

/** They create every series, and let V8 compile the write path. */
const warmUpPhases = 4;

export const recordedWrites = (layout: ReceiverLayout): Load => ({
  measures: { CPU: { unit: 'µs/sample' }, time: { unit: 'µs/sample' }, memory: memoryUnderLoad },
  warmUpPhases,
  async prepare(scale) {
    // Five for each connection, and at least two, or a phase would be over before the nodes are saturated.
    const length = Math.max(96, Math.round(240 * scale));
    const requestAt = looped(await recordingOf(scale), (warmUpPhases + phases) * length);
    const ofPhases: WriteRequest[][] = [];
    return async ({ scope, ...place }) => {
      const cluster = scope.adopt(await startReceivers(layout, place), (started) => started.kill());
      let sent = 0;
      return {
        async phase(index) {
          ofPhases[index] ??= Array.from({ length }, (_, i) => requestAt(index * length + i));
          const samples = samplesIn(ofPhases[index]);
          const [startMs, startCpu] = [performance.now(), cluster.cpuSeconds];
          await replay(cluster.nodes, ofPhases[index]);
          sent += samples;
          return {
            CPU: ((cluster.cpuSeconds - startCpu) * 1e6) / samples,
            time: ((performance.now() - startMs) * 1e3) / samples,
            memory: cluster.residentBytes / 1e6,
          };
        },
        async work() {
          await assertStored(cluster.nodes, sent);
          return `${sent} samples are stored`;
        },
      };
    };
  },
});
