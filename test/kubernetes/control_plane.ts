/** kubectl and helm for a real API server that has no kubelets or controllers. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

export const namespace = 'monitoring';
const chart = join(import.meta.dirname, '../../deploy/helm/torchring');

export class ControlPlane {
  readonly url: string;
  /** Has the server's kubeconfig, ca.crt and tls.key. */
  readonly directory: string;
  readonly #binaries: string;

  constructor(url: string, directory: string, binaries: string) {
    this.url = url;
    this.directory = directory;
    this.#binaries = binaries;
  }

  async #run(program: string, args: readonly string[], input?: object): Promise<string> {
    const env = { HOME: this.directory, KUBECONFIG: join(this.directory, 'kubeconfig') };
    const running = promisify(execFile)(join(this.#binaries, program), args, { env, timeout: 180_000 });
    running.child.stdin?.end(input && JSON.stringify(input));
    return (await running).stdout;
  }

  kubectl(...args: string[]): Promise<string> {
    return this.#run('kubectl', ['-n', namespace, ...args]);
  }

  async get<T>(resource: string): Promise<T> {
    return JSON.parse(await this.kubectl('get', resource, '-o=json')) as T;
  }

  async apply(...items: object[]): Promise<void> {
    await this.#run('kubectl', ['apply', '--server-side', '--validate=false', '-f-'], {
      apiVersion: 'v1',
      kind: 'List',
      items,
    });
  }

  async setStatus(resource: string, status: object, inNamespace: string = namespace): Promise<void> {
    const patch = JSON.stringify({ status });
    await this.kubectl(
      '-n',
      inNamespace,
      'patch',
      resource,
      '--subresource=status',
      '--type=merge',
      '-p',
      patch,
    );
  }

  /** Installs or upgrades the release `torchring`. */
  helm(values: object): Promise<string> {
    return this.#run('helm', ['upgrade', '--install', 'torchring', chart, '-n', namespace, '-f-'], values);
  }
}
