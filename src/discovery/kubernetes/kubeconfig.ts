/**
 * Credentials from a kubeconfig file. Loaded on first use. It imports single modules of the Kubernetes library, because
 * the library's entry point loads the generated client of every API.
 */
import { readFile } from 'node:fs/promises';
import type { RequestOptions } from 'node:https';
import { dirname, resolve } from 'node:path';
import {
  type Cluster,
  newClusters,
  newContexts,
  newUsers,
  type User,
} from '@kubernetes/client-node/dist/config_types.js';
import { ExecAuth } from '@kubernetes/client-node/dist/exec_auth.js';
import { parse } from 'yaml';
import type { HttpClientConfig } from '../../config/index.ts';
import { readSecret } from '../../http/index.ts';

export interface ServerConnection {
  readonly server: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly http: HttpClientConfig;
}

interface KubeconfigFile {
  readonly 'current-context'?: string;
  readonly contexts?: unknown;
  readonly clusters?: unknown;
  readonly users?: { name: string; user?: { tokenFile?: string } }[];
}

export class Kubeconfig {
  readonly #file: string;
  /** Caches a plugin's credentials until they expire. */
  readonly #exec = new ExecAuth();

  constructor(file: string) {
    this.#file = file;
  }

  async connection(defaults: HttpClientConfig): Promise<ServerConnection> {
    const { cluster, user, tokenFile } = await this.#currentContext();
    const headers: Record<string, string> = {};
    const token = tokenFile ? await readSecret(this.#path(tokenFile), 'tokenFile') : user.token;
    if (token) headers['Authorization'] = `Bearer ${token}`;
    else if (user.username)
      headers['Authorization'] =
        `Basic ${Buffer.from(`${user.username}:${user.password}`).toString('base64')}`;
    if (user.impersonateUser) headers['Impersonate-User'] = user.impersonateUser;
    const options: RequestOptions = { headers };
    if (user.exec) {
      if (user.exec.command?.includes('/')) user.exec.command = this.#path(user.exec.command);
      await this.#exec.applyAuthentication(user, options);
    }
    const tlsConfig = {
      ...defaults.tlsConfig,
      ca: await this.#pem(cluster.caData, cluster.caFile),
      cert: String(options.cert ?? (await this.#pem(user.certData, user.certFile))),
      key: String(options.key ?? (await this.#pem(user.keyData, user.keyFile))),
      serverName: cluster.tlsServerName ?? '',
      insecureSkipVerify: cluster.skipTLSVerify === true,
    };
    const http = {
      ...defaults,
      tlsConfig,
      proxyUrl: cluster.proxyUrl ?? '',
      proxyFromEnvironment: !cluster.proxyUrl,
    };
    // Like kubectl, send no credentials over plain HTTP.
    return { server: cluster.server, headers: cluster.server.startsWith('http:') ? {} : headers, http };
  }

  async #currentContext(): Promise<{ cluster: Cluster; user: User; tokenFile: string | undefined }> {
    const file: KubeconfigFile = parse(await readFile(this.#file, 'utf8')) ?? {};
    const context = newContexts(file.contexts).find(({ name }) => name === file['current-context']);
    const cluster = newClusters(file.clusters).find(({ name }) => name === context?.cluster);
    if (cluster === undefined) throw new Error('current-context names no cluster');
    const entry = file.users?.find(({ name }) => name === context?.user);
    const user: User = newUsers(entry ? [entry] : [])[0] ?? { name: '' };
    if (user.authProvider) throw new Error('auth-provider is not supported; use an exec plugin');
    return { cluster, user, tokenFile: entry?.user?.tokenFile };
  }

  #path(path: string): string {
    return resolve(dirname(this.#file), path);
  }

  async #pem(base64: string | undefined, file: string | undefined): Promise<string> {
    if (base64) return Buffer.from(base64, 'base64').toString();
    return file ? readFile(this.#path(file), 'utf8') : '';
  }
}
