/** Access tokens of Google Cloud. The library is loaded on first use. */
import { Renewable } from './renewable.ts';
import { trustSystemRoots } from './system_roots.ts';
import { tokenDeadlineMs } from './token_deadline.ts';

export interface Tokens {
  next(): Promise<string>;
  /** See `Renewable.refused`. */
  refused(): boolean;
}

const defaultTokenUrl = 'https://oauth2.googleapis.com/token';

/** `scope` is a name such as `compute.readonly`. Without a file, the application default credentials are used. */
export function googleTokens(scope: string, keyFile = ''): Tokens {
  trustSystemRoots();
  const clients = new Renewable([keyFile || process.env['GOOGLE_APPLICATION_CREDENTIALS']], async () => {
    const { GoogleAuth } = await import('google-auth-library');
    const auth = new GoogleAuth({
      // Tokens need no project; without one the library would search for it.
      projectId: '-',
      scopes: `https://www.googleapis.com/auth/${scope}`,
      ...(keyFile !== '' && { keyFile }),
    });
    const client = await auth.getClient();
    // Unlike Google's libraries for Go and Python, this one ignores the token_uri of a key.
    const { token_uri: tokenUrl } = (auth.jsonContent ?? {}) as { token_uri?: string };
    // Wrap `request`, because an interceptor would run only after the proxy is chosen.
    const request = client.transporter.request.bind(client.transporter);
    client.transporter.request = (options) =>
      request({
        ...options,
        timeout: tokenDeadlineMs,
        ...(tokenUrl && String(options?.url) === defaultTokenUrl && { url: tokenUrl }),
      });
    return client;
  });
  return {
    next: () =>
      clients.use(async (client) => {
        try {
          const { token } = await (await client).getAccessToken();
          if (!token) throw new Error('the Google credentials returned no token');
          return token;
        } catch (error) {
          clients.discard(client);
          throw error;
        }
      }),
    refused: () => clients.refused(),
  };
}
