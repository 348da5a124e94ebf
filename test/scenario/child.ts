/** Child processes of a test: their output goes to a file, and they end with the test whatever happens. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';

export { freePorts } from '../../src/base/testing/ports.ts';

const stopDeadlineMs = 20_000;
/** The number of lines shown of each log. */
const logLinesMax = 60;

/** One program that can be killed, stopped in order, and started again with the same arguments. */
export class Child {
  readonly name: string;
  readonly #words: readonly string[];
  readonly #logFile: string;
  #process: ChildProcess | undefined;

  /**
   * `words` are the script and its arguments, run by the Node that runs the test. `within` is a program, with its arguments, that
   * becomes what follows them.
   */
  constructor(name: string, words: readonly string[], logFile: string, within: readonly string[] = []) {
    this.name = name;
    this.#words = [...within, process.execPath, ...words];
    this.#logFile = logFile;
  }

  /** Undefined before the first start. */
  get pid(): number | undefined {
    return this.#process?.pid;
  }

  start(): void {
    const log = openSync(this.#logFile, 'a');
    const [program = '', ...rest] = this.#words;
    this.#process = spawn(program, rest, { stdio: ['ignore', log, log] });
    closeSync(log);
  }

  /** SIGSTOP: the process does nothing, and its connections stay. */
  pause(): void {
    this.#process?.kill('SIGSTOP');
  }

  resume(): void {
    this.#process?.kill('SIGCONT');
  }

  /** SIGKILL; resolves when the process is gone. */
  async kill(): Promise<void> {
    await this.#end('SIGKILL');
  }

  /** SIGTERM; resolves with the exit code, rejects when it does not end in time. */
  async stop(): Promise<number | null> {
    return this.#end('SIGTERM');
  }

  async #end(signal: NodeJS.Signals): Promise<number | null> {
    const running = this.#process;
    if (running === undefined) return null;
    if (running.exitCode !== null || running.signalCode !== null) return running.exitCode;
    const exit = once(running, 'exit', { signal: AbortSignal.timeout(stopDeadlineMs) });
    running.kill(signal);
    await exit;
    return running.exitCode;
  }

  /** Its output so far, across restarts. */
  logLines(): string[] {
    return readFileSync(this.#logFile, 'utf8').trimEnd().split('\n');
  }

  /** The end of it. */
  logTail(): string {
    const lines = this.logLines();
    return [`--- ${this.name}`, ...lines.slice(-logLinesMax)].join('\n');
  }
}
