/** Keeps expired AWS credentials from being used. */
import { errorText, systemClock } from '../base/index.ts';
import type { Renewable } from './renewable.ts';

interface AwsCredentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
  readonly expiration?: Date;
}

export type CredentialProvider = () => Promise<AwsCredentials>;

/** Credentials that expire sooner may not outlast a request. */
const expiryMarginMs = 5_000;

/** The source of credentials has failed. It may recover. */
export class AwsCredentialsError extends Error {}

/**
 * When a renewal fails, the SDK keeps returning the expired credentials and tries again only minutes later. AWS refuses
 * those with 403, which callers take as final. A new provider has no cache, so it renews at once or rejects.
 */
export function unexpired(providers: Renewable<CredentialProvider>): CredentialProvider {
  // The SDK judges expiry by the system's clock.
  const leftMs = ({ expiration }: AwsCredentials): number =>
    (expiration?.getTime() ?? Number.POSITIVE_INFINITY) - systemClock.nowMs();
  const current = async (used: CredentialProvider): Promise<AwsCredentials> => {
    const cached = await used();
    if (leftMs(cached) > expiryMarginMs) return cached;
    providers.discard(used);
    const renewed = await providers.use((provider) => provider());
    if (leftMs(renewed) > 0) return renewed;
    throw new Error(`the newest ones expired at ${renewed.expiration?.toISOString()}`);
  };
  return () =>
    providers.use(current).catch((cause: unknown) => {
      throw new AwsCredentialsError(`no valid AWS credentials: ${errorText(cause)}`);
    });
}
