import { signingKeys } from '../../src/cli/client/signing_keys.ts';
import { waitMs } from '../../src/lib/base/testing/until.ts';
import { keyDirectoryHeader, signatureHeader, signRequest } from '../../src/lib/http/index.ts';

/** Repeats a refused POST with a signature, as a command on the node's machine does. */
export async function signIfRefused(url: string, response: Response): Promise<Response> {
  const directory = response.headers.get(keyDirectoryHeader);
  if (response.status !== 403 || directory === null) return response;
  await response.arrayBuffer();
  const headers = { [signatureHeader]: signRequest(signingKeys(undefined, directory), url, Date.now()) };
  return fetch(url, { method: 'POST', headers, signal: AbortSignal.timeout(waitMs) });
}

/** A POST that changes the cluster, with its parameters in the URL. */
export async function changeCluster(url: string): Promise<Response> {
  return signIfRefused(url, await fetch(url, { method: 'POST', signal: AbortSignal.timeout(waitMs) }));
}
