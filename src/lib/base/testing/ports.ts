/**
 * Loopback ports for the processes that tests start. They lie below the ephemeral range, so no outgoing connection takes one
 * while a node restarts. A test process reserves a block by listening on its first port, so concurrent tests never share one.
 */
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

const firstPort = 10_240;
const blockSize = 256;
const blockCount = 88;

const unused: number[] = [];

function tryListen(port: number): Promise<Server | undefined> {
  const server = createServer().listen(port, '127.0.0.1');
  return once(server, 'listening').then(
    () => server,
    () => undefined,
  );
}

async function areFree(from: number, count: number): Promise<boolean> {
  for (let port = from; port < from + count; port++) {
    const server = await tryListen(port);
    if (server === undefined) return false;
    await once(server.close(), 'close');
  }
  return true;
}

/** The first of 255 consecutive free ports, reserved until this process exits: enough for `local --nodes=3`. */
export async function freePortRange(): Promise<number> {
  for (let i = 0; i < blockCount; i++) {
    const port = firstPort + ((process.pid + i) % blockCount) * blockSize;
    const reservation = (await tryListen(port))?.unref();
    if (reservation !== undefined && (await areFree(port + 1, blockSize - 1))) return port + 1;
    reservation?.close();
  }
  throw new Error(`all ${blockCount} port blocks from ${firstPort} are in use`);
}

/** Free ports that no other call returns, in this or any concurrent test process. */
export async function freePorts(count: number): Promise<number[]> {
  while (unused.length < count) {
    const first = await freePortRange();
    unused.push(...Array.from({ length: blockSize - 1 }, (_, i) => first + i));
  }
  return unused.splice(0, count);
}
