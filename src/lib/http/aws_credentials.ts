/** Keeps expired AWS credentials from being used. */
import { systemClock } from '../base/index.ts';
import type { Issued } from './renewable.ts';

interface AwsCredentials {
  readonly accessKeyId: string;
  readonly secretAccessKey: string;
  readonly sessionToken?: string;
  readonly expiration?: Date;
}

export type CredentialProvider = () => Promise<AwsCredentials>;

/** The source of credentials has failed. It may recover. */
export class AwsCredentialsError extends Error {}

/** The SDK can return expired credentials. AWS refuses those with 403, which callers take as final. */
export function unexpired(value: AwsCredentials): Issued<AwsCredentials> {
  const lifetimeMs = (value.expiration?.getTime() ?? Number.POSITIVE_INFINITY) - systemClock.nowMs();
  if (lifetimeMs <= 0) throw new Error(`the newest ones expired at ${value.expiration?.toISOString()}`);
  return { value, lifetimeMs };
}
