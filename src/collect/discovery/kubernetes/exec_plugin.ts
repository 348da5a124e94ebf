/** Runs a kubeconfig's credential plugin (kubernetes.io/docs/reference/access-authn-authz/authentication). */
import { execFile } from 'node:child_process';
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../../lib/base/index.ts';

/** The `exec` section of a kubeconfig's user. */
export interface ExecConfig {
  readonly apiVersion?: string;
  readonly command?: string;
  readonly args?: readonly string[] | null;
  readonly env?: readonly { readonly name: string; readonly value: string }[] | null;
  readonly installHint?: string;
  readonly provideClusterInfo?: boolean;
}

export interface ExecCredential {
  readonly token?: string;
  readonly clientCertificateData?: string;
  readonly clientKeyData?: string;
  readonly expirationTimestamp?: string;
}

interface Run {
  readonly input: readonly [ExecConfig, object];
  readonly result: Promise<ExecCredential>;
  credential?: ExecCredential;
}

const runMsMax = 60_000;
const errorLengthMax = 500;

/** Caches the plugin's credential. Concurrent callers share one run. */
export class ExecPlugin {
  #run: Run | undefined;

  /** `cluster` is passed to a plugin that has `provideClusterInfo`. */
  async credential(config: ExecConfig, cluster: object, clock: Clock): Promise<ExecCredential> {
    const input = [config, cluster] as const;
    const isExpired = Date.parse(this.#run?.credential?.expirationTimestamp ?? '') <= clock.nowMs();
    if (this.#run === undefined || isExpired || !isDeepStrictEqual(this.#run.input, input))
      this.#run = { input, result: runPlugin(config, cluster) };
    const run = this.#run;
    try {
      run.credential = await run.result;
      return run.credential;
    } catch (error) {
      if (this.#run === run) this.#run = undefined;
      throw error;
    }
  }

  /** The server responded with 401. Another request may have replaced the credential already. */
  discard(credential: ExecCredential): void {
    if (this.#run?.credential === credential) this.#run = undefined;
  }
}

async function runPlugin(config: ExecConfig, cluster: object): Promise<ExecCredential> {
  const { apiVersion, command, args, env, installHint, provideClusterInfo } = config;
  if (!command) throw new Error('the exec plugin has no command');
  const spec = { interactive: false, ...(provideClusterInfo === true && { cluster }) };
  const variables = {
    ...process.env,
    ...Object.fromEntries((env ?? []).map(({ name, value }) => [name, value])),
    KUBERNETES_EXEC_INFO: JSON.stringify({ kind: 'ExecCredential', apiVersion, spec }),
  };
  const output = Promise.withResolvers<string>();
  const options = { env: variables, timeout: runMsMax, killSignal: 'SIGKILL' } as const;
  const child = execFile(command, args ?? [], options, (error, stdout, stderr) => {
    if (error === null) return output.resolve(stdout);
    // The error's own message has the arguments, which may be secret.
    const ending = error.killed ? `it ran for more than ${runMsMax / 1000} s` : (error.code ?? error.signal);
    const detail = (error.code === 'ENOENT' ? (installHint ?? '') : stderr).trim().replace(/\s+/g, ' ');
    output.reject(new Error(`exec plugin ${command} failed (${ending}): ${detail.slice(0, errorLengthMax)}`));
  });
  child.stdin?.end();
  const status = statusOf(await output.promise);
  if (!status?.token && !status?.clientCertificateData)
    throw new Error(`exec plugin ${command} printed no ExecCredential with a token or a client certificate`);
  return status;
}

function statusOf(output: string): ExecCredential | undefined {
  try {
    return JSON.parse(output).status;
  } catch {
    // The parser's message would quote the output.
    return undefined;
  }
}
