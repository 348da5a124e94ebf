/** Microsoft Entra tokens for Azure Monitor. Loaded on first use. */
import { readFileSync } from 'node:fs';
import {
  AzureAuthorityHosts,
  ClientCertificateCredential,
  ClientSecretCredential,
  DefaultAzureCredential,
  ManagedIdentityCredential,
  type TokenCredential,
  WorkloadIdentityCredential,
} from '@azure/identity';
import type { AzureAdConfig } from '../formats/remote/index.ts';
import { Renewable, trustSystemRoots } from '../lib/http/index.ts';

/** The public cloud's authority is the library's default, which AZURE_AUTHORITY_HOST overrides. */
const clouds: Readonly<Record<string, { readonly domain: string; readonly authorityHost?: string }>> = {
  AzurePublic: { domain: 'azure.com' },
  AzureChina: { domain: 'azure.cn', authorityHost: AzureAuthorityHosts.AzureChina },
  AzureGovernment: { domain: 'azure.us', authorityHost: AzureAuthorityHosts.AzureGovernment },
};

const defaultTokenFile = '/var/run/secrets/azure/tokens/azure-identity-token';

export function azureTokens(config: AzureAdConfig): () => Promise<string> {
  trustSystemRoots();
  const { domain, ...authority } = clouds[config.cloud] ?? { domain: 'azure.com' };
  const files = [
    config.certificate?.path,
    config.certificate?.keyPath,
    process.env['AZURE_CLIENT_CERTIFICATE_PATH'],
  ];
  const credentials = new Renewable(files, () =>
    credentialOf(config, { ...authority, disableInstanceDiscovery: true }),
  );
  return async () => {
    const scope = config.scope || `https://monitor.${domain}//.default`;
    const result = await credentials.use((credential, abortSignal) =>
      credential.getToken(scope, { abortSignal }),
    );
    if (result === null) throw new Error('the Azure AD credentials returned no token');
    return result.token;
  };
}

function credentialOf(
  { managedIdentity, workloadIdentity, oauth, sdk, certificate }: AzureAdConfig,
  options: { readonly authorityHost?: string; readonly disableInstanceDiscovery: boolean },
): TokenCredential {
  if (managedIdentity !== undefined)
    return new ManagedIdentityCredential(managedIdentity.clientId === '' ? {} : managedIdentity);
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
  return new DefaultAzureCredential(sdk?.tenantId ? { ...options, ...sdk } : options);
}
