/** Connects the commands that move samples in bulk to a cluster. */

import { systemClock } from '../../lib/base/index.ts';
import { ClusterApi, type NodeConnection, TransferClient } from '../../storage/transfer/index.ts';
import { ApiClient, type QueriedNode, splitUrls } from './api_client.ts';

/**
 * `node.url` may list several nodes, separated by commas; the next is used when one fails. `onRetry` hears why requests
 * are being repeated. Rejects with a message for the user. The client is to be closed.
 */
export async function openTransfer(
  node: QueriedNode,
  onRetry?: (reason: string) => void,
): Promise<TransferClient> {
  const connect = async (url: string): Promise<NodeConnection> => {
    const client = await ApiClient.open({ ...node, url });
    return { send: (request) => client.exchange(request), close: () => client.close() };
  };
  const nodes = await Promise.all(splitUrls(node.url).map(connect));
  const api = new ClusterApi(nodes, { clock: systemClock, onRetry });
  try {
    return await TransferClient.open(api);
  } catch (error) {
    await api.close();
    throw error;
  }
}
