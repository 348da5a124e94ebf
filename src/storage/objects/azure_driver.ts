/** Block blobs in a container of Azure Blob Storage. */
import { hash } from 'node:crypto';
import type { Clock } from '../../lib/base/index.ts';
import { type CloudLimits, type CloudRequest, openCloudClient } from '../../lib/http/index.ts';
import { azureAccount } from './azure_account.ts';
import type { Driver } from './remote_store.ts';
import { bodyOf, elementOf, encodedKey } from './rest.ts';

const service = 'Azure';
const apiVersion = '2021-12-02';

interface Blob {
  readonly Name: string;
  readonly Properties: Readonly<
    Record<'Content-Length' | 'Last-Modified' | 'AccessTier' | 'ResourceType', string>
  >;
}

interface Listing {
  /** The parser returns a string for an empty element. */
  readonly Blobs?: { readonly Blob?: readonly Blob[] };
  readonly NextMarker?: string;
}

export async function openAzureDriver(container: string, limits: CloudLimits, clock: Clock): Promise<Driver> {
  const account = azureAccount(process.env);
  const client = await openCloudClient(limits);
  const send = async (
    method: CloudRequest['method'],
    path: string,
    headers: Record<string, string> = {},
    body?: Uint8Array,
  ): Promise<Uint8Array> => {
    const request = await account.authorize({
      method,
      url: `${account.endpoint}/${container}${path}`,
      headers: { ...headers, 'x-ms-date': new Date(clock.nowMs()).toUTCString(), 'x-ms-version': apiVersion },
      ...(body && { body }),
    });
    return bodyOf(await client.send(request), service);
  };
  return {
    service,
    async put(key, bytes) {
      const headers = { 'x-ms-blob-type': 'BlockBlob', 'content-md5': hash('md5', bytes, 'base64') };
      await send('PUT', `/${encodedKey(key)}`, headers, bytes);
    },
    get: (key, range) =>
      send('GET', `/${encodedKey(key)}`, range === undefined ? {} : { 'x-ms-range': range }),
    async list(prefix, token) {
      const query = Object.entries({ restype: 'container', comp: 'list', prefix, marker: token })
        .flatMap(([name, value]) => (value ? `${name}=${encodeURIComponent(value)}` : []))
        .join('&');
      const { Blobs, NextMarker } =
        elementOf<Listing>(await send('GET', `?${query}`), 'EnumerationResults') ?? {};
      // An incomplete list of manifests would make blocks look unused.
      if (Blobs === undefined) throw new Error('the server did not respond with a complete blob list');
      // An account with a hierarchical namespace also lists its directories.
      const objects = (Blobs.Blob ?? [])
        .filter(({ Properties }) => Properties.ResourceType !== 'directory')
        .map(({ Name, Properties }) => ({
          key: Name,
          bytes: Number(Properties['Content-Length']),
          modifiedMs: Date.parse(Properties['Last-Modified']),
          isArchived: async () => Properties.AccessTier === 'Archive',
        }));
      return { objects, token: NextMarker || undefined };
    },
    async delete(key) {
      await send('DELETE', `/${encodedKey(key)}`);
    },
    refused: () => account.refused(),
    close: () => client.close(),
  };
}
