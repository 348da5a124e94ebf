/** Gives a takeover its two ends: the servers that it reads, and the node's bulk transfer, without the admin API. */
import { openServers } from '../../services/takeover/index.ts';
import type { NodeApi } from '../routes/node_api.ts';
import { version } from '../version.ts';
import type { TakeoverAccess } from '../wiring/takeover.ts';
import { transferBackend } from './transfer_backend.ts';

/** Undefined without `--take-over`. Rejects if the file of `--take-over.config.file` is invalid. */
export async function takeoverAccess(node: NodeApi, hasStores: boolean): Promise<TakeoverAccess | undefined> {
  const { flags, clock } = node;
  if (flags.takeOverUrls.length === 0) return undefined;
  const transfer = transferBackend(node);
  return {
    hasStores,
    servers: await openServers(flags.takeOverConfigFile, clock, version),
    transfer: (request) => transfer(request, () => undefined),
  };
}
