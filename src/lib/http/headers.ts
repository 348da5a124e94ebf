/** Headers that an HTTP section adds to each request: credentials and the user's own. */
import type { HttpClientConfig } from '../config/index.ts';
import { oauth2Header } from './oauth2.ts';
import { readSecret } from './secret.ts';

/** Whether the section adds any. */
export function hasSecretHeaders(config: HttpClientConfig): boolean {
  const { authorization, basicAuth, oauth2, httpHeaders } = config;
  if (authorization !== undefined || basicAuth !== undefined || oauth2 !== undefined) return true;
  for (const _ in httpHeaders) return true;
  return false;
}

/** Files are read for each request, so that rotated secrets are seen at once. Rejects when one can't be read. */
export async function secretHeaders(
  config: HttpClientConfig,
  signal: AbortSignal,
): Promise<Readonly<Record<string, string>>> {
  const { authorization, basicAuth, oauth2 } = config;
  const headers = new Map<string, string>();
  for (const [name, { values, secrets, files }] of Object.entries(config.httpHeaders)) {
    const fromFiles = await Promise.all(files.map((file) => readSecret(file, 'header')));
    headers.set(name, [...values, ...secrets, ...fromFiles].join(', '));
  }
  if (oauth2 !== undefined) headers.set('authorization', await oauth2Header(oauth2, signal));
  if (authorization !== undefined) {
    const credentials = await secretOr(
      authorization.credentialsFile,
      authorization.credentials,
      'authorization credentials',
    );
    headers.set(
      'authorization',
      `${authorization.type === '' ? 'Bearer' : authorization.type} ${credentials}`,
    );
  }
  if (basicAuth !== undefined) {
    const username = await secretOr(basicAuth.usernameFile, basicAuth.username, 'basic auth username');
    const password = await secretOr(basicAuth.passwordFile, basicAuth.password, 'basic auth password');
    headers.set('authorization', `Basic ${Buffer.from(`${username}:${password}`).toString('base64')}`);
  }
  // Node.js writes each character as one byte, and Go sends UTF-8.
  return Object.fromEntries(
    [...headers].map(([name, value]) => [name, Buffer.from(value).toString('latin1')]),
  );
}

const secretOr = (file: string, inline: string, what: string): Promise<string> =>
  file === '' ? Promise.resolve(inline) : readSecret(file, what);
