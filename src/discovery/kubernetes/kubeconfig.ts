/** Credentials from a kubeconfig file, including exec plugins and OIDC. Loaded on first use. */
import { readFile } from 'node:fs/promises';
import type { RequestOptions } from 'node:https';
import { dirname, resolve } from 'node:path';
import { KubeConfig } from '@kubernetes/client-node/dist/config.js';
import { parse } from 'yaml';
import type { HttpClientConfig } from '../../config/index.ts';
import { readSecret } from '../../http/index.ts';

export interface ServerConnection {
  readonly server: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly http: HttpClientConfig;
}

export class Kubeconfig {
  readonly #file: string;
  #text: string | undefined;
  /** Kept while the file is unchanged, because it caches the tokens of exec plugins. */
  #config = new KubeConfig();
  #tokenFile: string | undefined;

  constructor(file: string) {
    this.#file = file;
  }

  async connection(defaults: HttpClientConfig): Promise<ServerConnection> {
    await this.#reload();
    const cluster = this.#config.getCurrentCluster();
    if (!cluster) throw new Error('current-context names no cluster');
    const headers: Record<string, string> = {};
    const options: RequestOptions = { headers };
    // Like kubectl, send no credentials over plain HTTP.
    if (!cluster.server.startsWith('http:')) {
      await this.#config.applyToHTTPSOptions(options);
      Object.assign(headers, options.headers);
      if (options.auth) headers['Authorization'] = `Basic ${Buffer.from(options.auth).toString('base64')}`;
      if (this.#tokenFile)
        headers['Authorization'] = `Bearer ${await readSecret(this.#tokenFile, 'tokenFile')}`;
    }
    const tlsConfig = {
      ...defaults.tlsConfig,
      ca: String(options.ca ?? ''),
      cert: String(options.cert ?? ''),
      key: String(options.key ?? ''),
      serverName: cluster.tlsServerName ?? '',
      insecureSkipVerify: cluster.skipTLSVerify === true,
    };
    const proxy = { proxyUrl: cluster.proxyUrl ?? '', proxyFromEnvironment: !cluster.proxyUrl };
    return { server: cluster.server, headers, http: { ...defaults, ...proxy, tlsConfig } };
  }

  async #reload(): Promise<void> {
    const text = await readFile(this.#file, 'utf8');
    if (text === this.#text) return;
    const config = new KubeConfig();
    config.loadFromString(text);
    config.makePathsAbsolute(dirname(this.#file));
    // The library does not follow a rotating tokenFile.
    const { users } = parse(text) as { users?: { name: string; user?: { tokenFile?: string } }[] };
    const tokenFile = users?.find(({ name }) => name === config.getCurrentUser()?.name)?.user?.tokenFile;
    this.#tokenFile = tokenFile && resolve(dirname(this.#file), tokenFile);
    this.#config = config;
    this.#text = text;
  }
}
