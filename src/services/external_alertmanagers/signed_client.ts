import type { PostClient } from '../../alerts/alertmanager/index.ts';
import type { Clock } from '../../lib/base/index.ts';
import type { SigV4Config } from '../../lib/config/index.ts';
import { type AwsSigner, createAwsSigner } from '../../lib/http/index.ts';

/** Signs what the client posts, for Amazon Managed Service for Prometheus. */
export function withSigV4(client: PostClient, config: SigV4Config | undefined, clock: Clock): PostClient {
  if (config === undefined) return client;
  let signer: AwsSigner | undefined;
  return {
    ...client,
    async post(url, body, headers, signal) {
      signer ??= await createAwsSigner(config, config.serviceName || 'aps', clock);
      return client.post(
        url,
        body,
        await signer.sign({ method: 'POST', url, headers, body }, signal),
        signal,
      );
    },
  };
}
