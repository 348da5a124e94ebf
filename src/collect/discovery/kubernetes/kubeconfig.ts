/**
 * Credentials from a kubeconfig file. Loaded on first use. It imports a single module of the Kubernetes library, because
 * the library's entry point loads the generated client of every API.
 */
import { readFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import {
  type Cluster,
  newClusters,
  newContexts,
  newUsers,
  type User,
} from '@kubernetes/client-node/dist/config_types.js';
import type { Clock } from '../../../lib/base/index.ts';
import type { HttpClientConfig } from '../../../lib/config/index.ts';
import { decode, decodeFileText, decodeYaml } from '../../../lib/config/index.ts';
import { readSecret } from '../../../lib/http/index.ts';
import { type ExecConfig, type ExecCredential, ExecPlugin } from './exec_plugin.ts';

export interface ServerConnection {
  readonly server: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly http: HttpClientConfig;
  /** Present if the credentials are cached. After a call, the next connection gets new ones. */
  readonly discardCredentials?: () => void;
}

interface KubeconfigFile {
  readonly 'current-context'?: string;
  readonly contexts?: unknown;
  readonly clusters?: { name: string; cluster?: { extensions?: { name: string; extension?: unknown }[] } }[];
  readonly users?: { name: string; user?: { tokenFile?: string } }[];
}

interface Context {
  readonly cluster: Cluster;
  readonly user: User;
  readonly tokenFile: string | undefined;
  /** The cluster's settings for its exec plugin. */
  readonly pluginConfig: unknown;
}

/** Every watch of a file uses the same instance, so that the plugin runs once for all of them. */
const byFile = new Map<string, Kubeconfig>();

export class Kubeconfig {
  readonly #file: string;
  readonly #plugin = new ExecPlugin();

  private constructor(file: string) {
    this.#file = file;
  }

  static of(file: string): Kubeconfig {
    const path = resolve(file);
    const kubeconfig = byFile.get(path) ?? new Kubeconfig(path);
    byFile.set(path, kubeconfig);
    return kubeconfig;
  }

  async connection(defaults: HttpClientConfig, clock: Clock): Promise<ServerConnection> {
    const context = await this.#currentContext();
    const { cluster, user, tokenFile } = context;
    const ca = await this.#pem(cluster.caData, cluster.caFile);
    const issued = user.exec ? await this.#runPlugin(context, ca, clock) : undefined;
    const headers: Record<string, string> = {};
    const token =
      issued?.token || (tokenFile ? await readSecret(this.#path(tokenFile), 'tokenFile') : user.token);
    if (token) headers['Authorization'] = `Bearer ${token}`;
    else if (user.username)
      headers['Authorization'] =
        `Basic ${Buffer.from(`${user.username}:${user.password}`).toString('base64')}`;
    if (user.impersonateUser) headers['Impersonate-User'] = user.impersonateUser;
    const tlsConfig = {
      ...defaults.tlsConfig,
      ca,
      cert: issued?.clientCertificateData || (await this.#pem(user.certData, user.certFile)),
      key: issued?.clientKeyData || (await this.#pem(user.keyData, user.keyFile)),
      serverName: cluster.tlsServerName ?? '',
      insecureSkipVerify: cluster.skipTLSVerify === true,
    };
    const http = {
      ...defaults,
      tlsConfig,
      proxyUrl: cluster.proxyUrl ?? '',
      proxyFromEnvironment: !cluster.proxyUrl,
    };
    return {
      server: cluster.server,
      // Like kubectl, send no credentials over plain HTTP.
      headers: cluster.server.startsWith('http:') ? {} : headers,
      http,
      ...(issued && { discardCredentials: () => this.#plugin.discard(issued) }),
    };
  }

  /** Runs no plugin, because a plugin renews its own certificates. */
  async clientCertificate(): Promise<string> {
    const { user } = await this.#currentContext();
    return this.#pem(user.certData, user.certFile);
  }

  #runPlugin({ cluster, user, pluginConfig }: Context, ca: string, clock: Clock): Promise<ExecCredential> {
    const exec: ExecConfig = user.exec;
    const config = exec.command?.includes('/') ? { ...exec, command: this.#path(exec.command) } : exec;
    const clusterInfo = {
      server: cluster.server,
      'tls-server-name': cluster.tlsServerName,
      'insecure-skip-tls-verify': cluster.skipTLSVerify || undefined,
      'certificate-authority-data': Buffer.from(ca).toString('base64') || undefined,
      'proxy-url': cluster.proxyUrl,
      config: pluginConfig ?? null,
    };
    return this.#plugin.credential(config, clusterInfo, clock);
  }

  async #currentContext(): Promise<Context> {
    const text = decodeFileText(await readFile(this.#file));
    const file = (decodeYaml(text, decode.anyValue, { file: this.#file }).value ?? {}) as KubeconfigFile;
    const context = newContexts(file.contexts).find(({ name }) => name === file['current-context']);
    const cluster = newClusters(file.clusters).find(({ name }) => name === context?.cluster);
    if (cluster === undefined) throw new Error('current-context names no cluster');
    const entry = file.users?.find(({ name }) => name === context?.user);
    const user: User = newUsers(entry ? [entry] : [])[0] ?? { name: '' };
    if (user.authProvider) throw new Error('auth-provider is not supported; use an exec plugin');
    const extensions = file.clusters?.find(({ name }) => name === cluster.name)?.cluster?.extensions;
    const pluginConfig = extensions?.find(
      ({ name }) => name === 'client.authentication.k8s.io/exec',
    )?.extension;
    return { cluster, user, tokenFile: entry?.user?.tokenFile, pluginConfig };
  }

  #path(path: string): string {
    return resolve(dirname(this.#file), path);
  }

  async #pem(base64: string | undefined, file: string | undefined): Promise<string> {
    if (base64) return Buffer.from(base64, 'base64').toString();
    return file ? readFile(this.#path(file), 'utf8') : '';
  }
}
