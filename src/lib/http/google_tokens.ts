/** Access tokens of Google Cloud. The library is loaded on first use. */
import type { AuthClient } from 'google-auth-library';
import { systemClock } from '../base/index.ts';
import { Renewable, type Tokens } from './renewable.ts';
import { trustSystemRoots } from './system_roots.ts';
import { requestToken, routeToTokenService } from './token_request.ts';

const defaultTokenUrl = 'https://oauth2.googleapis.com/token';
/** For credentials whose expiry the library does not tell. No token of Google's lasts less. */
const assumedLifetimeMs = 600_000;

/** `scope` is a name such as `compute.readonly`. Without a file, the application default credentials are used. */
export function googleTokens(scope: string, keyFile = ''): Tokens {
  trustSystemRoots();
  return new Renewable([keyFile || process.env['GOOGLE_APPLICATION_CREDENTIALS']], async () => {
    const client = await openClient(scope, keyFile);
    const { token } = await client.getAccessToken();
    if (!token) throw new Error('the Google credentials returned no token');
    const expiresMs = client.credentials.expiry_date;
    return { value: token, lifetimeMs: expiresMs ? expiresMs - systemClock.nowMs() : assumedLifetimeMs };
  });
}

async function openClient(scope: string, keyFile: string): Promise<AuthClient> {
  const { GoogleAuth, gaxios, gcpMetadata } = await import('google-auth-library');
  const transport = { fetchImplementation: fetchToken, noProxy: [/./] };
  // Requests to the metadata server use this instance.
  Object.assign(gaxios.instance.defaults, transport);
  // The library would remember forever that the metadata server was down.
  gcpMetadata.resetIsAvailableCache();
  // Tokens need no project; without one the library would search for it.
  const auth = new GoogleAuth({ projectId: '-', scopes: `https://www.googleapis.com/auth/${scope}` });
  // The option `keyFile` does the same, but prints a deprecation notice into the log.
  const client = await (keyFile ? auth._getApplicationCredentialsFromFilePath(keyFile) : auth.getClient());
  // Unlike Google's libraries for Go and Python, this one ignores the token_uri of a key.
  const { token_uri: tokenUrl } = (auth.jsonContent ?? {}) as { token_uri?: string };
  for (const transporter of transportersOf(client as AuthClient)) {
    const request = transporter.request.bind(transporter);
    transporter.request = (options) =>
      request({
        ...options,
        ...transport,
        ...(tokenUrl && String(options?.url) === defaultTokenUrl && { url: tokenUrl }),
      });
  }
  return client;
}

interface Requester {
  readonly transporter: AuthClient['transporter'];
  readonly sourceClient?: Requester;
  readonly stsCredential?: Requester;
}

/** Impersonation and the token exchange of a federated identity each have their own. */
function transportersOf({ transporter, sourceClient, stsCredential }: Requester): Requester['transporter'][] {
  return [transporter, ...[sourceClient, stsCredential].flatMap((one) => (one ? transportersOf(one) : []))];
}

async function fetchToken(input: string | URL | Request, init?: RequestInit): Promise<Response> {
  const request = new Request(input, init);
  const { status, headers, text } = await requestToken(
    {
      method: request.method,
      url: request.url,
      headers: Object.fromEntries(request.headers),
      body: await request.text(),
      signal: init?.signal ?? undefined,
    },
    routeToTokenService(request.url),
  );
  return new Response(text || null, { status, headers });
}
