/** Microsoft Entra tokens for Azure Monitor. */
import type { AzureAdConfig } from '../formats/remote/index.ts';
import { azureTokens, type Tokens } from '../lib/http/index.ts';

const otherClouds: Readonly<Record<string, { readonly domain: string; readonly authorityHost: string }>> = {
  AzureChina: { domain: 'azure.cn', authorityHost: 'https://login.chinacloudapi.cn' },
  AzureGovernment: { domain: 'azure.us', authorityHost: 'https://login.microsoftonline.us' },
};

export function azureMonitorTokens(config: AzureAdConfig): Tokens {
  const { domain = 'azure.com', authorityHost } = otherClouds[config.cloud] ?? {};
  return azureTokens(config, { scope: config.scope || `https://monitor.${domain}//.default`, authorityHost });
}
