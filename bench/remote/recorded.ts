/**
 * What the recorded requests of a real Prometheus cost one server and three nodes, which run one after another.
 * CPU time is summed over the processes. See "The recording" in bench/README.md.
 */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { assertStored } from '../cluster/support/scattered_writes.ts';
import type { Figure } from '../figure.ts';
import { recordingOf, repeated } from '../kubernetes/support/recording.ts';
import { replay, samplesIn, startReceivers } from '../kubernetes/support/replay.ts';
import { startPeer } from '../peers/alone.ts';
import { type Peer, prometheus, victoriaMetrics } from '../peers/peer.ts';
import type { PeerProcess } from '../peers/process.ts';
import { chosen, numberIn } from '../peers/variables.ts';

/** The warm-up creates every series, and lets V8 compile the write path. */
const repetitions = { warmUp: 4, measured: 12 };

interface Receiver {
  start(directory: string): Promise<readonly PeerProcess[]>;
  readonly isOurs: boolean;
}

const single = (peer: Peer): Receiver => ({
  isOurs: false,
  start: async (directory) => [await startPeer(peer, join(directory, 'data'), [])],
});

const cluster = (nodes: number): Receiver => ({
  isOurs: true,
  start: async (directory) =>
    (await startReceivers({ nodes, workers: 1, isSpread: false }, { directory })).nodes,
});

const receivers: Readonly<Record<string, Receiver>> = {
  Prometheus: single(prometheus),
  VictoriaMetrics: single(victoriaMetrics),
  '1 node': cluster(1),
  '3 nodes': cluster(3),
};

export default async function* recorded(): AsyncGenerator<Figure> {
  const { warmUp, measured } = repeated(await recordingOf(numberIn('SCALE', 1, 0.01)), repetitions);
  for (const [name, { start, isOurs }] of chosen(receivers, 'ONLY')) {
    await using scope = new AsyncDisposableStack();
    const directory = await mkdtemp(join(tmpdir(), 'torchring-bench-recorded-'));
    scope.defer(() => rm(directory, { recursive: true, force: true }));
    const servers = await start(directory);
    for (const server of servers) scope.defer(() => server.kill());
    const total = (field: 'cpuSeconds' | 'anonymousBytes'): number =>
      servers.reduce((sum, server) => sum + server.usage()[field], 0);
    await replay(servers, warmUp);
    const cpuSecondsBefore = total('cpuSeconds');
    await replay(servers, measured);
    const cpuSeconds = total('cpuSeconds') - cpuSecondsBefore;
    yield { figure: `${name}: CPU`, value: (cpuSeconds * 1e6) / samplesIn(measured), unit: 'µs/sample' };
    yield { figure: `${name}: memory`, value: total('anonymousBytes') / 1e6, unit: 'MB' };
    if (isOurs) await assertStored(servers, samplesIn(warmUp) + samplesIn(measured));
  }
}
