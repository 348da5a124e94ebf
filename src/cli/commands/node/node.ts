/** `torchring node`: one node in the foreground until a signal or /-/quit ends it. */
import { existsSync } from 'node:fs';
import {
  CodedError,
  createLogger,
  errorText,
  forgetStart,
  type Logger,
  sharedLogLevel,
  systemClock,
  systemRandom,
} from '../../../lib/base/index.ts';
import { ConfigError } from '../../../lib/config/index.ts';
import type { EarlyWorkers, ParsedNodeFlags } from '../../../node/index.ts';
import { TorchringNode } from '../../../node/index.ts';

/** The exit code of a start that the user's input prevented. */
const exitBadInput = 2;

/** How long a start may continue after a stop signal. */
const startGraceMs = 5_000;
/** Time for the last log lines to be written. */
const lingerMs = 1_000;

/** Resolves with the exit code once the node has stopped. */
export async function runNode(flags: ParsedNodeFlags, workers: EarlyWorkers): Promise<number> {
  const logLevel = sharedLogLevel(flags.logLevel);
  const log = createLogger({ level: logLevel, format: flags.logFormat });
  for (const text of flags.notYetEffective) log.warn({}, text);
  for (const text of flags.ignoredInPod) log.info({}, text);
  const hangUps = reloadOnHangUp();
  const stopSignal = nextStopSignal();
  const isStarted = new AbortController();
  void stopSignal.then(() => giveUpStart(isStarted.signal, log));
  let node: TorchringNode;
  try {
    const deps = { clock: systemClock, random: systemRandom(), log, logLevel, workers };
    node = await TorchringNode.start(flags, deps);
  } catch (error) {
    log.error({ err: errorText(error) }, 'Failed to start the node');
    process.stderr.write(`torchring: ${errorText(error)}\n`);
    return error instanceof ConfigError || error instanceof CodedError ? exitBadInput : 1;
  } finally {
    isStarted.abort();
  }
  await workers.dismiss();
  const forgetting = forgetStart(systemClock);
  hangUps.start(node);
  const quit = new Promise<string>((resolve) => node.onQuit(() => resolve('a request to quit')));
  const reason = await Promise.race([stopSignal, quit]);
  forgetting.cancel();
  await node.untilStopIsSafe();
  log.info({ reason }, 'stopping');
  await node.stop();
  log.info({}, 'See you next time!');
  // A half-open connection or a hung file system would keep the process alive.
  setTimeout(exitAtOnce, lingerMs).unref();
  return 0;
}

/**
 * `process.exit` waits for every thread, even for one that hangs on a hard NFS mount. Becoming an empty program ends them
 * as SIGKILL would, but with exit code 0, and also works for the first process of a container.
 */
function exitAtOnce(): void {
  const { execPath, platform } = process;
  // The packaged Node.js finds libatomic through this variable. Others, such as NODE_OPTIONS, must not reach the empty program.
  const { LD_LIBRARY_PATH = '' } = process.env;
  if (platform !== 'win32' && existsSync(execPath))
    process.execve?.(execPath, [execPath, '--eval', '0'], { LD_LIBRARY_PATH });
  process.exit(0);
}

/** Installed at the beginning, so that a node that has just started leaves its cluster cleanly. */
function nextStopSignal(): Promise<string> {
  return new Promise((resolve) => {
    // Not `once`: on a terminal, Ctrl-C reaches the whole process group, and arrives again through the launcher.
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => resolve(signal));
  });
}

/** A start that takes long is ended as if the process were killed, which costs nothing that was acknowledged. */
function giveUpStart(isStarted: AbortSignal, log: Logger): void {
  if (isStarted.aborted) return;
  const late = systemClock.after(startGraceMs, () => {
    log.warn({}, 'Stopped during startup');
    exitAtOnce();
  });
  isStarted.addEventListener('abort', () => late.cancel());
}

/**
 * Installed at the beginning, because an unhandled SIGHUP ends the process. One that arrives during the start takes
 * effect afterwards.
 */
function reloadOnHangUp(): { start(node: TorchringNode): void } {
  let isAsked = false;
  let reload = (): void => {
    isAsked = true;
  };
  process.on('SIGHUP', () => reload());
  return {
    start(node) {
      // The reason of a failure is in the log; the old configuration goes on.
      reload = () => void node.reloadOnSignal();
      if (isAsked) reload();
    },
  };
}
