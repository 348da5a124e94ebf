/** AWS Signature Version 4 with the default credential chain. The AWS libraries are loaded at the first use. */
import type { Clock } from '../base/index.ts';
import type { SigV4Config } from '../config/index.ts';
import type { CredentialProvider } from './aws_credentials.ts';

export interface AwsRequest {
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body?: string | Uint8Array;
}

export interface AwsSigner {
  /** From the configuration, the environment or the profile. */
  readonly region: string;
  /** `AWS_ENDPOINT_URL_<SERVICE>`, `AWS_ENDPOINT_URL`, or the service's regional endpoint. */
  readonly endpoint: string;
  /** For a client of the AWS SDK, which signs by itself. */
  credentials(signal: AbortSignal): ReturnType<CredentialProvider>;
  /**
   * Returns the request's headers with the signature. Temporary credentials are cached and renewed before they expire.
   * Rejects rather than sign with expired ones.
   */
  sign(request: AwsRequest, signal: AbortSignal): Promise<Record<string, string>>;
}

/** `service` is the signing name, such as `sns`, `ec2` or `aps`. Rejects when no region is configured. */
export async function createAwsSigner(
  config: SigV4Config,
  service: string,
  clock: Clock,
): Promise<AwsSigner> {
  const { openSigner } = await import('./aws_sdk.ts');
  return openSigner(config, service, clock);
}
