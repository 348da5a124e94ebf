import { type ChannelCredentials, type ChannelOptions, Client } from '@grpc/grpc-js';
import { serverNameOf } from '../../base/index.ts';
import { flowWindowBytes, messageBytesMax, reconnectBackoffMaxMs, reconnectBackoffMinMs } from '../limits.ts';

const hostOf = (address: string): string => address.replace(/:\d+$/, '').replace(/^\[|\]$/g, '');

/** A gRPC client with a connection of its own, which it makes at the first call. */
export function newClient(
  address: string,
  credentials: ChannelCredentials,
  serverName: string | undefined,
  options: ChannelOptions = {},
): Client {
  return new Client(address, credentials, {
    'grpc.max_receive_message_length': messageBytesMax,
    'grpc.max_send_message_length': messageBytesMax,
    'grpc-node.flow_control_window': flowWindowBytes,
    'grpc.initial_reconnect_backoff_ms': reconnectBackoffMinMs,
    'grpc.max_reconnect_backoff_ms': reconnectBackoffMaxMs,
    // Proxy variables are meant for outgoing HTTP requests, not for traffic within the cluster.
    'grpc.enable_http_proxy': 0,
    'grpc.enable_channelz': 0,
    'grpc.service_config_disable_resolution': 1,
    // Clients must not share connections: each node of a test process stands alone.
    'grpc.use_local_subchannel_pool': 1,
    'grpc.ssl_target_name_override': serverNameOf(serverName ?? hostOf(address)),
    ...options,
  });
}
