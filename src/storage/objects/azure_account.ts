/** The address and the credentials of an Azure storage account, from the environment. */
import { createHmac } from 'node:crypto';
import { azureTokens, type CloudRequest } from '../../lib/http/index.ts';
import { bearerOf, endpointOf } from './rest.ts';

export interface AzureAccount {
  readonly endpoint: string;
  /** The request's headers must be in lower case. */
  authorize(request: CloudRequest): Promise<CloudRequest>;
  refused(): boolean;
}

/**
 * Uses the first that is available: an account key, a shared access signature, or a Microsoft Entra identity.
 */
export function azureAccount(env: NodeJS.ProcessEnv): AzureAccount {
  const { name, key, signature, endpoint } = settingsOf(env);
  if (key) {
    if (!name)
      throw new Error('an Azure account key needs the name of its account; set AZURE_STORAGE_ACCOUNT');
    const secret = Buffer.from(key, 'base64');
    return { endpoint, authorize: async (request) => signed(request, name, secret), refused: () => false };
  }
  if (signature) {
    const authorize = async ({ url, ...request }: CloudRequest): Promise<CloudRequest> => ({
      ...request,
      url: `${url}${url.includes('?') ? '&' : '?'}${signature.replace(/^\?/, '')}`,
    });
    return { endpoint, authorize, refused: () => false };
  }
  const tokens = azureTokens({}, { scope: 'https://storage.azure.com/.default' });
  return {
    endpoint,
    authorize: async (request) => ({
      ...request,
      headers: { ...request.headers, authorization: await bearerOf(tokens, 'Azure') },
    }),
    refused: () => tokens.refused(),
  };
}

/** The variables are those of the Azure CLI, and then those of VictoriaMetrics. A connection string replaces them all. */
function settingsOf(
  env: NodeJS.ProcessEnv,
): Record<'name' | 'key' | 'signature', string | undefined> & { endpoint: string } {
  const text = env['AZURE_STORAGE_CONNECTION_STRING']?.trim();
  const fields = new Map(
    Array.from(text?.matchAll(/([^;=\s]+)=([^;]*)/g) ?? [], ([, field = '', value]) => [
      field.toLowerCase(),
      value,
    ]),
  );
  const setting = (field: string, ...variables: string[]): string | undefined =>
    (text ? [fields.get(field)] : variables.map((one) => env[`AZURE_STORAGE_${one}`])).find(Boolean)?.trim();
  const name = setting('accountname', 'ACCOUNT', 'ACCOUNT_NAME');
  const given = setting('blobendpoint', 'SERVICE_ENDPOINT');
  if (given === undefined && !/^[a-z0-9]+$/.test(name ?? ''))
    throw new Error(
      text
        ? 'AZURE_STORAGE_CONNECTION_STRING has no valid AccountName or BlobEndpoint'
        : 'no valid Azure storage account is named; set AZURE_STORAGE_ACCOUNT',
    );
  const usual = `${setting('defaultendpointsprotocol') ?? 'https'}://${name}.blob.${setting('endpointsuffix') ?? 'core.windows.net'}`;
  return {
    name,
    key: setting('accountkey', 'KEY', 'ACCOUNT_KEY'),
    signature: setting('sharedaccesssignature', 'SAS_TOKEN'),
    endpoint: endpointOf(given ?? usual, 'the endpoint of the Azure storage account'),
  };
}

/** Shared Key authorization. Of the standard headers that it covers, requests have only the length and the checksum. */
function signed(request: CloudRequest, account: string, secret: Uint8Array): CloudRequest {
  const { method, headers, body } = request;
  const { pathname, searchParams } = new URL(request.url);
  const lines = (pairs: Iterable<[string, unknown]>): string[] =>
    [...pairs].sort(([a], [b]) => (a < b ? -1 : 1)).map((pair) => pair.join(':'));
  const text = [
    `${method}\n\n\n${body?.length || ''}\n${headers['content-md5'] ?? ''}\n\n\n\n\n\n\n`,
    ...lines(Object.entries(headers).filter(([name]) => name.startsWith('x-ms-'))),
    `/${account}${pathname}`,
    ...lines(searchParams),
  ].join('\n');
  const signature = createHmac('sha256', secret).update(text).digest('base64');
  return { ...request, headers: { ...headers, authorization: `SharedKey ${account}:${signature}` } };
}
