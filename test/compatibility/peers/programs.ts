/** The real programs, from `npm run peers` or TORCHRING_PEERS_DIR. */
import { execFile } from 'node:child_process';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { peerPath } from '../../../src/lib/base/testing/peer.ts';
import { Server } from '../../harness/child.ts';
import { type Cleanup, testDirectory } from '../../harness/nodes.ts';

export { skipWithoutPeers } from '../../../src/lib/base/testing/peer.ts';

/** Starts a program with its web listener at `port`, and waits until it is ready. It ends with the test. */
export function startReal(
  context: Cleanup,
  program: string,
  port: number,
  flags: readonly string[],
  readyPath = '/-/ready',
  within: readonly string[] = [],
): Promise<Server> {
  const [name, address] = [basename(program), `127.0.0.1:${port}`];
  const words = [`--web.listen-address=${address}`, ...flags];
  const options = { executable: peerPath(program), readyPath, within };
  const server = new Server(name, words, join(testDirectory(context), 'log'), address, options);
  context.after(() => server.kill());
  return server.restart();
}

/** The output and exit code of one of the real command-line tools. */
export async function realTool(
  program: string,
  arguments_: readonly string[],
  input?: string,
): Promise<{ exitCode: number; output: string }> {
  const done = promisify(execFile)(peerPath(program), arguments_);
  done.child.stdin?.end(input);
  try {
    const { stdout, stderr } = await done;
    return { exitCode: 0, output: stdout + stderr };
  } catch (error) {
    const { code, stdout, stderr } = error as { code: number; stdout: string; stderr: string };
    return { exitCode: code, output: stdout + stderr };
  }
}
