/** Microsoft Entra tokens. The library is loaded on first use. */
import { systemClock } from '../base/index.ts';
import type { AzureIdentity, AzureService } from './azure_sdk.ts';
import { Renewable, type Tokens } from './renewable.ts';
import { trustSystemRoots } from './system_roots.ts';

export function azureTokens(identity: AzureIdentity, service: AzureService): Tokens {
  trustSystemRoots();
  const { certificate } = identity;
  const files = [certificate?.path, certificate?.keyPath, process.env['AZURE_CLIENT_CERTIFICATE_PATH']];
  return new Renewable(files, async (abortSignal) => {
    const { credentialOf } = await import('./azure_sdk.ts');
    const result = await credentialOf(identity, service).getToken(service.scope, { abortSignal });
    if (result === null) throw new Error('the Azure credentials returned no token');
    return { value: result.token, lifetimeMs: result.expiresOnTimestamp - systemClock.nowMs() };
  });
}
