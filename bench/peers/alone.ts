/** One program at a time, with flags of the benchmark's choice. */
import { freePorts } from '../../src/lib/base/testing/ports.ts';
import type { Peer } from './peer.ts';
import { type PeerProcess, startProcess } from './process.ts';

/** `flags` replace those of the same name that the peer usually has. */
export async function startPeer(
  peer: Peer,
  directory: string,
  flags: readonly string[],
): Promise<PeerProcess> {
  const [port = 0] = await freePorts(1);
  const nameOf = (flag: string): string | undefined => flag.split('=')[0];
  const usual = (await peer.flags(directory, port)).filter(
    (flag) => !flags.map(nameOf).includes(nameOf(flag)),
  );
  return startProcess({ ...peer, port, flags: [...usual, ...flags], logFile: `${directory}.log` });
}

export async function whileRunning<T>(
  start: () => Promise<PeerProcess>,
  work: (running: PeerProcess) => Promise<T>,
): Promise<T> {
  const running = await start();
  try {
    return await work(running);
  } finally {
    await running.stop();
  }
}
