/** The credentials of Azure's library; see azure_tokens.ts. */
import { readFileSync } from 'node:fs';
import { createHttpHeaders, type HttpClient } from '@azure/core-rest-pipeline';
import {
  ClientCertificateCredential,
  ClientSecretCredential,
  DefaultAzureCredential,
  ManagedIdentityCredential,
  type TokenCredential,
  WorkloadIdentityCredential,
} from '@azure/identity';
import type { ConnectionConfig } from './dispatcher.ts';
import { requestToken, routeToTokenService } from './token_request.ts';

interface Application {
  readonly tenantId: string;
  readonly clientId: string;
}

interface Certificate extends Application {
  readonly path: string;
  readonly keyPath: string;
  readonly password: string;
  readonly sendChain: boolean;
}

/** At most one is set. With none, or with `sdk`, Azure's default chain is used. */
export interface AzureIdentity {
  readonly managedIdentity?: { readonly clientId: string } | undefined;
  readonly workloadIdentity?: Partial<Application & { readonly tokenFilePath: string }> | undefined;
  readonly oauth?: (Application & { readonly clientSecret: string }) | undefined;
  readonly certificate?: Certificate | undefined;
  readonly sdk?: { readonly tenantId: string } | undefined;
}

export interface AzureService {
  readonly scope: string;
  /** Default: AZURE_AUTHORITY_HOST, or that of the public cloud. */
  readonly authorityHost?: string | undefined;
  /** Its proxy and certificate authority also apply to requests to the authority. */
  readonly connection?: ConnectionConfig;
}

const defaultTokenFile = '/var/run/secrets/azure/tokens/azure-identity-token';

export function credentialOf(
  { managedIdentity, workloadIdentity, oauth, sdk, certificate }: AzureIdentity,
  { authorityHost, connection }: AzureService,
): TokenCredential {
  const options = {
    ...(authorityHost && { authorityHost }),
    disableInstanceDiscovery: true,
    httpClient: httpClientOf(connection),
  };
  if (managedIdentity !== undefined)
    return (
      federatedCredential(managedIdentity.clientId) ??
      new ManagedIdentityCredential(managedIdentity.clientId ? { ...options, ...managedIdentity } : options)
    );
  if (workloadIdentity !== undefined) {
    const tokenFilePath =
      workloadIdentity.tokenFilePath || process.env['AZURE_FEDERATED_TOKEN_FILE'] || defaultTokenFile;
    return new WorkloadIdentityCredential({ ...options, ...workloadIdentity, tokenFilePath });
  }
  if (oauth !== undefined)
    return new ClientSecretCredential(oauth.tenantId, oauth.clientId, oauth.clientSecret, options);
  if (certificate !== undefined) {
    const { tenantId, clientId, path, keyPath, password, sendChain } = certificate;
    const texts = [path, keyPath].filter((file) => file !== '').map((file) => readFileSync(file, 'utf8'));
    const pem = { certificate: texts.join('\n'), certificatePassword: password };
    return new ClientCertificateCredential(tenantId, clientId, pem, {
      ...options,
      sendCertificateChain: sendChain,
    });
  }
  const isManagedOnly = process.env['AZURE_TOKEN_CREDENTIALS']?.toLowerCase() === 'managedidentitycredential';
  return (
    (isManagedOnly && federatedCredential()) ||
    new DefaultAzureCredential(sdk?.tenantId ? { ...options, ...sdk } : options)
  );
}

/** In a pod with a federated token, the library's managed identity turns to this credential, but with its own HTTP client. */
function federatedCredential(managedClientId = ''): TokenCredential | undefined {
  const { AZURE_CLIENT_ID, AZURE_TENANT_ID, AZURE_FEDERATED_TOKEN_FILE } = process.env;
  const clientId = managedClientId || AZURE_CLIENT_ID;
  if (!clientId || !AZURE_TENANT_ID || !AZURE_FEDERATED_TOKEN_FILE) return undefined;
  return new WorkloadIdentityCredential({
    clientId,
    disableInstanceDiscovery: true,
    httpClient: httpClientOf(undefined),
  });
}

function httpClientOf(connection: ConnectionConfig | undefined): HttpClient {
  return {
    async sendRequest(request) {
      const { method, url, body, timeout } = request;
      const { status, headers, text } = await requestToken(
        {
          method,
          url,
          headers: { ...request.headers.toJSON(), 'accept-encoding': 'identity' },
          body: String(body ?? ''),
          // The default chain gives the metadata service a second before it tries the Azure CLI.
          signal: timeout > 0 ? AbortSignal.timeout(timeout) : undefined,
        },
        routeOf(url, connection),
      );
      return { request, status, headers: createHttpHeaders(headers), bodyAsText: text };
    },
  };
}

/** Authorities use HTTPS, and the services of a managed identity plain HTTP. */
function routeOf(url: string, connection: ConnectionConfig | undefined): ConnectionConfig {
  const usual = routeToTokenService(url);
  if (connection === undefined || !url.startsWith('https:')) return usual;
  const { ca, caFile } = connection.tlsConfig;
  return { ...(connection.proxyUrl ? connection : usual), tlsConfig: { ...usual.tlsConfig, ca, caFile } };
}
