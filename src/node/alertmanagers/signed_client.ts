import type { PostClient } from '../../alertmanager/index.ts';
import type { Clock } from '../../base/index.ts';
import type { SigV4Config } from '../../config/index.ts';
import { type AwsSigner, createAwsSigner } from '../../http/index.ts';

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
