/** Microsoft Entra tokens for each authentication method. */
import { type AzureIdentity, azureTokens, type Tokens } from '../../../lib/http/index.ts';
import type { AzureSdConfig } from '../config/clouds_enterprise.ts';
import { azureCloud } from './clouds.ts';

export function resourceManagerTokens(config: AzureSdConfig): Tokens {
  const { authority, resourceManager } = azureCloud(config.environment);
  return azureTokens(identityOf(config), {
    scope: `${resourceManager}/.default`,
    authorityHost: authority,
    connection: config.httpClientConfig,
  });
}

function identityOf({
  authenticationMethod,
  tenantId,
  clientId,
  clientSecret,
}: AzureSdConfig): AzureIdentity {
  switch (authenticationMethod) {
    case 'ManagedIdentity':
      return { managedIdentity: { clientId } };
    case 'WorkloadIdentity':
      return { workloadIdentity: {} };
    case 'SDK':
      return { sdk: { tenantId } };
    default:
      return { oauth: { tenantId, clientId, clientSecret } };
  }
}
