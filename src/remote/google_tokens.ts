/** Tokens for Google Cloud Monitoring. Loaded on first use. */
import { GoogleAuth } from 'google-auth-library';
import { trustSystemRoots } from '../lib/http/index.ts';

/** Without a file, the application default credentials are used. */
export function googleTokens(credentialsFile: string): () => Promise<string> {
  trustSystemRoots();
  const auth = new GoogleAuth({
    // Tokens need no project; without one the library would search for it.
    projectId: '-',
    scopes: 'https://www.googleapis.com/auth/monitoring.write',
    ...(credentialsFile === '' ? {} : { keyFile: credentialsFile }),
  });
  return async () => {
    const token = await auth.getAccessToken();
    if (!token) throw new Error('the Google credentials returned no token');
    return token;
  };
}
