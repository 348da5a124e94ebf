/** Child processes of tests and benchmarks, with their output in a file. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync, readFileSync } from 'node:fs';
import { until, waitMs } from '../../src/lib/base/testing/until.ts';

const logTailLines = 60;

export interface ChildOptions {
  /** By default, the Node.js that runs the test. */
  readonly executable?: string;
  /** A command, such as `nsenter`, that ends by executing the words after it. */
  readonly within?: readonly string[];
  /** Added to the test's environment; `undefined` removes a variable. */
  readonly environment?: Readonly<Record<string, string | undefined>>;
}

/** One program that can be killed, stopped gracefully, and started again with the same arguments. */
export class Child {
  readonly name: string;
  readonly #words: readonly string[];
  readonly #environment: ChildOptions['environment'];
  readonly #logFile: string;
  #process: ChildProcess | undefined;

  constructor(name: string, words: readonly string[], logFile: string, options: ChildOptions = {}) {
    const { executable = process.execPath, within = [], environment } = options;
    this.name = name;
    this.#words = [...within, executable, ...words];
    this.#environment = environment;
    this.#logFile = logFile;
  }

  /** The process ID from the latest start. */
  get pid(): number {
    const pid = this.#process?.pid;
    if (pid === undefined) throw new Error(`${this.name} has not started`);
    return pid;
  }

  /** The exit code or signal of the latest start; null until the process has ended. */
  get exit(): number | string | null {
    return this.#process?.exitCode ?? this.#process?.signalCode ?? null;
  }

  start(): void {
    const log = openSync(this.#logFile, 'a');
    const [program = '', ...rest] = this.#words;
    const env = { ...process.env, ...this.#environment };
    this.#process = spawn(program, rest, { env, stdio: ['ignore', log, log] });
    closeSync(log);
  }

  /** SIGSTOP: the process does nothing, and its connections stay open. */
  pause(): void {
    this.#process?.kill('SIGSTOP');
  }

  resume(): void {
    this.#process?.kill('SIGCONT');
  }

  /** SIGKILL; resolves when the process is gone. */
  async kill(): Promise<void> {
    await this.#end('SIGKILL', waitMs);
  }

  /** SIGTERM; resolves with the exit code, and rejects if the process does not end in time. */
  stop(withinMs: number = waitMs): Promise<number | null> {
    return this.#end('SIGTERM', withinMs);
  }

  async #end(signal: NodeJS.Signals, withinMs: number): Promise<number | null> {
    const running = this.#process;
    if (running === undefined) return null;
    if (this.exit !== null) return running.exitCode;
    const exit = once(running, 'exit', { signal: AbortSignal.timeout(withinMs) });
    running.kill(signal);
    await exit;
    return running.exitCode;
  }

  /** Its output so far, across restarts. */
  logLines(): string[] {
    return existsSync(this.#logFile) ? readFileSync(this.#logFile, 'utf8').trimEnd().split('\n') : [];
  }

  logTail(): string {
    return [`--- ${this.name}`, ...this.logLines().slice(-logTailLines)].join('\n');
  }
}

export interface ServerOptions extends ChildOptions {
  readonly readyPath?: string;
  /** Sent with every request. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** A child that serves HTTP: a node, or one of the real programs. */
export class Server extends Child {
  /** Host and port. */
  readonly address: string;
  readonly url: string;
  readonly #options: ServerOptions;

  constructor(
    name: string,
    words: readonly string[],
    logFile: string,
    address: string,
    options: ServerOptions = {},
  ) {
    super(name, words, logFile, options);
    this.address = address;
    this.url = `http://${address}`;
    this.#options = options;
  }

  get(path: string, withinMs: number = waitMs): Promise<Response> {
    const headers = { ...this.#options.headers };
    return fetch(this.url + path, { headers, signal: AbortSignal.timeout(withinMs) });
  }

  post(path: string, json?: unknown): Promise<Response> {
    return fetch(this.url + path, {
      method: 'POST',
      headers: { 'content-type': 'application/json', ...this.#options.headers },
      body: JSON.stringify(json ?? {}),
      signal: AbortSignal.timeout(waitMs),
    });
  }

  /** The value of one of its own series, written as in the exposition; NaN when it is absent. */
  async metric(series: string): Promise<number> {
    const lines = (await (await this.get('/metrics')).text()).split('\n');
    return Number(lines.find((line) => line.startsWith(`${series} `))?.slice(series.length));
  }

  /** Fails with the end of the log. */
  async waitFor(
    what: string,
    holds: () => boolean | Promise<boolean>,
    withinMs: number = waitMs,
    intervalMs?: number,
  ): Promise<void> {
    try {
      await until(`${this.name}: ${what}`, holds, { withinMs, intervalMs });
    } catch (cause) {
      throw new Error(`${String(cause)}\n${this.logTail()}`, { cause });
    }
  }

  /** Fails at once if the process ends. */
  async ready(withinMs: number = waitMs, intervalMs?: number): Promise<void> {
    const isReady = async (): Promise<boolean> => {
      const response = await this.get(this.#options.readyPath ?? '/-/ready');
      await response.arrayBuffer();
      return response.ok;
    };
    await this.waitFor('ready', () => this.exit !== null || isReady(), withinMs, intervalMs);
    if (this.exit !== null) throw new Error(`${this.name} ended with ${this.exit}\n${this.logTail()}`);
  }

  /** Starts it again after `kill` or `stop`, and waits until it is ready. */
  async restart(): Promise<this> {
    this.start();
    await this.ready();
    return this;
  }
}
