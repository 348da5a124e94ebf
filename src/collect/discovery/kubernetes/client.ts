/** A client of the Kubernetes API server: by URL, by kubeconfig file, or with the pod's service account. */
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { errorText } from '../../../lib/base/index.ts';
import { type HttpClientConfig, httpClient } from '../../../lib/config/index.ts';
import { readSecret, type TakeChunk } from '../../../lib/http/index.ts';
import { ApiClient, type ApiRequest } from '../api_client.ts';
import type { KubernetesSdConfig } from '../config/kubernetes.ts';
import { hasStatus } from '../errors.ts';
import { hostPort } from '../meta_labels.ts';
import type { DiscoveryDeps } from '../refresh.ts';
import { withDeadline } from '../waiting.ts';
import type { ServerConnection } from './kubeconfig.ts';

/** Without `apiServer` and `kubeconfigFile`, the client uses the pod's service account. */
export type KubernetesAccess = Pick<KubernetesSdConfig, 'apiServer' | 'kubeconfigFile' | 'httpClientConfig'>;

export function kubernetesAccess(kubeconfigFile = ''): KubernetesAccess {
  return { apiServer: '', kubeconfigFile, httpClientConfig: httpClient().initial() };
}

/** The client certificate of the current context as PEM, or an empty text. */
export async function kubeconfigCertificate(file: string): Promise<string> {
  const { Kubeconfig } = await import('./kubeconfig.ts');
  return Kubeconfig.of(file).clientCertificate();
}

export const serviceAccountDirectory = (): string =>
  process.env['TORCHRING_SERVICE_ACCOUNT_DIR'] || '/var/run/secrets/kubernetes.io/serviceaccount';
const serviceAccountFile = (name: string): string => join(serviceAccountDirectory(), name);

export async function ownNamespace(): Promise<string> {
  const file = serviceAccountFile('namespace');
  const namespace = await readSecret(file, "the pod's namespace");
  if (namespace === '') throw new Error(`unable to read the pod's namespace: ${file} is empty`);
  return namespace;
}

async function inCluster(defaults: HttpClientConfig): Promise<ServerConnection> {
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port } = process.env;
  if (!host || !port) {
    throw new Error(
      'unable to load in-cluster configuration, KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT must be defined; outside a pod, set api_server or kubeconfig_file',
    );
  }
  return {
    server: `https://${hostPort(host, Number(port))}`,
    headers: {
      authorization: `Bearer ${await readSecret(serviceAccountFile('token'), 'the service account token')}`,
    },
    http: { ...defaults, tlsConfig: { ...defaults.tlsConfig, caFile: serviceAccountFile('ca.crt') } },
  };
}

function metadataTypes(path: string): string {
  const kind = /[?&]watch=true/.test(path) ? 'PartialObjectMetadata' : 'PartialObjectMetadataList';
  return `application/json;as=${kind};g=meta.k8s.io;v=v1,application/json`;
}

export class KubernetesClient {
  readonly #access: KubernetesAccess;
  readonly #deps: DiscoveryDeps;
  readonly #isMetadataOnly: boolean;
  #current: { readonly http: HttpClientConfig; readonly api: ApiClient } | undefined;

  /** With `isMetadataOnly`, lists and watches return nothing but the metadata of each object. */
  constructor(access: KubernetesAccess, deps: DiscoveryDeps, isMetadataOnly = false) {
    this.#isMetadataOnly = isMetadataOnly;
    this.#access = access;
    this.#deps = deps;
  }

  get<T>(path: string, signal: AbortSignal): Promise<T> {
    return this.#request(path, signal, (api, request) => api.json<T>(request, signal));
  }

  /** Resolves when the server ends the response. */
  async stream(path: string, timeoutMs: number, stream: () => TakeChunk, signal: AbortSignal): Promise<void> {
    await this.#request(path, signal, (api, request) =>
      api.request({ ...request, timeoutMs, stream }, signal),
    );
  }

  async close(): Promise<void> {
    await this.#current?.api.close();
  }

  /** A plugin's credential can be revoked before it expires, so a 401 is retried once with a new one. */
  async #request<T>(
    path: string,
    signal: AbortSignal,
    send: (api: ApiClient, request: ApiRequest) => Promise<T>,
  ): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      const { api, discardCredentials, ...request } = await this.#prepare(path, signal);
      try {
        return await send(api, request);
      } catch (error) {
        if (attempt > 1 || discardCredentials === undefined || !hasStatus(error, 401)) throw error;
        discardCredentials();
      }
    }
  }

  /** Credentials are resolved for each request, because tokens and certificates rotate. */
  async #prepare(path: string, signal: AbortSignal) {
    const { server, headers, http, discardCredentials } = await withDeadline(this.#deps.clock, signal, () =>
      this.#connection(),
    );
    const previous = this.#current;
    const current =
      previous && isDeepStrictEqual(previous.http, http)
        ? previous
        : { http, api: new ApiClient(http, this.#deps) };
    this.#current = current;
    if (current !== previous) await previous?.api.close();
    return {
      api: current.api,
      discardCredentials,
      url: server.replace(/\/+$/, '') + path,
      headers: { accept: this.#isMetadataOnly ? metadataTypes(path) : 'application/json', ...headers },
    };
  }

  async #connection(): Promise<ServerConnection> {
    const { apiServer, kubeconfigFile, httpClientConfig: http } = this.#access;
    if (apiServer !== '')
      return { server: apiServer.includes('://') ? apiServer : `https://${apiServer}`, headers: {}, http };
    if (kubeconfigFile === '') return inCluster(http);
    const { Kubeconfig } = await import('./kubeconfig.ts');
    const connection = Kubeconfig.of(kubeconfigFile).connection(http, this.#deps.clock);
    return connection.catch((error: unknown) => {
      // Further lines of a YAML error quote the file, which holds credentials.
      throw new Error(`kubeconfig ${kubeconfigFile}: ${errorText(error).split('\n')[0]}`);
    });
  }
}
