/** Microsoft Entra tokens for each authentication method. Loaded on first use. */
import {
  ClientSecretCredential,
  DefaultAzureCredential,
  ManagedIdentityCredential,
  type TokenCredential,
  type TokenCredentialOptions,
  WorkloadIdentityCredential,
} from '@azure/identity';
import { Renewable, readSecret, trustSystemRoots } from '../../../lib/http/index.ts';
import type { AzureSdConfig } from '../config/clouds_enterprise.ts';
import type { TokenSource } from '../token_client.ts';
import { azureCloud } from './clouds.ts';

export async function azureTokens(config: AzureSdConfig): Promise<TokenSource> {
  trustSystemRoots();
  const { authority, resourceManager } = azureCloud(config.environment);
  const options = {
    ...(await transportOptions(config)),
    authorityHost: authority,
    disableInstanceDiscovery: true,
  };
  const credentials = new Renewable([process.env['AZURE_CLIENT_CERTIFICATE_PATH']], () =>
    credentialOf(config, options),
  );
  return async () => {
    const result = await credentials.use((credential, abortSignal) =>
      credential.getToken(`${resourceManager}/.default`, { abortSignal }),
    );
    if (result === null) throw new Error('the credentials returned no token');
    return result.token;
  };
}

function credentialOf(config: AzureSdConfig, options: TokenCredentialOptions): TokenCredential {
  const { tenantId, clientId, clientSecret } = config;
  switch (config.authenticationMethod) {
    case 'ManagedIdentity':
      return new ManagedIdentityCredential(clientId ? { clientId } : {});
    case 'WorkloadIdentity':
      return new WorkloadIdentityCredential(options);
    case 'SDK':
      return new DefaultAzureCredential(tenantId ? { ...options, tenantId } : options);
    default:
      return new ClientSecretCredential(tenantId, clientId, clientSecret, options);
  }
}

/** The configured proxy and certificate authority also apply to token requests. */
async function transportOptions({ httpClientConfig }: AzureSdConfig): Promise<TokenCredentialOptions> {
  const { tlsConfig, proxyUrl } = httpClientConfig;
  const ca = tlsConfig.caFile ? await readSecret(tlsConfig.caFile, 'CA cert') : tlsConfig.ca;
  const options: TokenCredentialOptions = ca ? { tlsOptions: { ca } } : {};
  const proxy = URL.parse(proxyUrl);
  if (proxy !== null)
    options.proxyOptions = {
      host: proxy.href,
      port: Number(proxy.port || (proxy.protocol === 'https:' ? 443 : 80)),
    };
  return options;
}
