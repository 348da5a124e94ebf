/** Google's application default credentials. Loaded on first use. */
import { GoogleAuth } from 'google-auth-library';
import { trustSystemRoots } from '../../../lib/http/index.ts';
import type { TokenSource } from '../token_client.ts';

export function googleTokens(projectId: string): TokenSource {
  trustSystemRoots();
  const auth = new GoogleAuth({ projectId, scopes: 'https://www.googleapis.com/auth/compute.readonly' });
  return async () => {
    const token = await auth.getAccessToken();
    if (!token) throw new Error('the credentials returned no token');
    return token;
  };
}
