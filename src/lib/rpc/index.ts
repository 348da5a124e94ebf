export { advertisedAddress, formatHostPort, onLoopback, parseHostPort, resolveAddresses } from './address.ts';
export { ChannelClient } from './channel/client.ts';
export { type ChannelRequest, requestKinds } from './channel/messages.ts';
export {
  checkedPipe,
  closedError,
  type OpenPorts,
  openMessagePorts,
  type Pipe,
  portPipe,
  splice,
} from './channel/pipe.ts';
export { ChannelServer, type RequestContext, type Serve } from './channel/server.ts';
export {
  decodeAppendResults,
  decodeShardBatches,
  encodeAppendResults,
  type ShardBatch,
  ShardBatchesWriter,
} from './channel/write_codec.ts';
export type { OlderMembers } from './compat/fixed_proof.ts';
export {
  ClusterFormatError,
  ClusterOptionError,
  codedError,
  isConnectionRefused,
  seemsStopped,
  TransportError,
  transportErrorCodes,
} from './errors.ts';
export { type CallOptions, type Calls, ClientPool } from './grpc/client.ts';
export type { CallContext, NodeHandlers } from './grpc/grpc_service.ts';
export { NodeServer } from './grpc/node_server.ts';
export { loadCredentials } from './grpc/tls.ts';
export { type ClusterIdentity, clusterIdMismatch, secretsOf } from './identity.ts';
export type { ListenerDeps, ListenerOptions, WorkerListener } from './listener_types.ts';
export { openListener } from './open_listener.ts';
export { PeerClient } from './peer_client.ts';
export { LogThrottle } from './throttled_log.ts';
export type { ClusterTlsFiles } from './tls_files.ts';
export { readPems } from './tls_files.ts';
export { addressInCertificate } from './tls_names.ts';
