/** Google Cloud Storage, with the application default credentials. Unlike its JSON API, the XML API tells a missing bucket from a missing object. */
import { hash } from 'node:crypto';
import { type CloudLimits, type CloudRequest, googleTokens, openCloudClient } from '../../lib/http/index.ts';
import type { Driver } from './remote_store.ts';
import { bearerOf, bodyOf, elementOf, encodedKey, endpointOf } from './rest.ts';

const service = 'Google Cloud Storage';

interface Listing {
  readonly IsTruncated?: string;
  readonly NextContinuationToken?: string;
  readonly Contents?: readonly Readonly<Record<'Key' | 'Size' | 'LastModified', string>>[];
}

export async function openGoogleDriver(bucket: string, limits: CloudLimits): Promise<Driver> {
  const variable = 'TORCHRING_GCS_ENDPOINT';
  const root = `${endpointOf(process.env[variable] || 'https://storage.googleapis.com', variable)}/${bucket}`;
  const tokens = googleTokens('devstorage.read_write');
  const client = await openCloudClient(limits);
  const send = async (
    method: CloudRequest['method'],
    path: string,
    headers: Record<string, string> = {},
    body?: Uint8Array,
  ): Promise<Uint8Array> => {
    const authorization = await bearerOf(tokens, 'Google');
    const request = {
      method,
      url: root + path,
      headers: { ...headers, authorization },
      ...(body && { body }),
    };
    return bodyOf(await client.send(request), service);
  };
  return {
    service,
    async put(key, bytes) {
      await send('PUT', `/${encodedKey(key)}`, { 'content-md5': hash('md5', bytes, 'base64') }, bytes);
    },
    get: (key, range) => send('GET', `/${encodedKey(key)}`, range === undefined ? {} : { range }),
    async list(prefix, after) {
      const rest = after === undefined ? '' : `&continuation-token=${encodeURIComponent(after)}`;
      const body = await send('GET', `?list-type=2&prefix=${encodeURIComponent(prefix)}${rest}`);
      const {
        IsTruncated,
        NextContinuationToken,
        Contents = [],
      } = elementOf<Listing>(body, 'ListBucketResult') ?? {};
      const token = (IsTruncated === 'true' && NextContinuationToken) || undefined;
      // An incomplete list of manifests would make blocks look unused.
      if (token === undefined && IsTruncated !== 'false')
        throw new Error('the server did not respond with a complete object list');
      // Google has no storage class that must be restored before a read.
      const objects = Contents.filter(({ Key }) => !Key.endsWith('/')).map(({ Key, Size, LastModified }) => ({
        key: Key,
        bytes: Number(Size),
        modifiedMs: Date.parse(LastModified),
      }));
      return { objects, token };
    },
    async delete(key) {
      await send('DELETE', `/${encodedKey(key)}`);
    },
    refused: () => tokens.refused(),
    close: () => client.close(),
  };
}
