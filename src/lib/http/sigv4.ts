/** AWS Signature Version 4 with the default credential chain. The AWS libraries are loaded at the first use. */

import type { Clock } from '../base/index.ts';
import type { SigV4Config } from '../config/index.ts';
import type { AwsSigner } from './aws_sdk.ts';

/** `service` is the signing name, such as `sns`, `ec2` or `aps`. Rejects when no region is configured. */
export async function createAwsSigner(
  config: SigV4Config,
  service: string,
  clock: Clock,
): Promise<AwsSigner> {
  const { openSigner } = await import('./aws_sdk.ts');
  return openSigner(config, service, clock);
}
