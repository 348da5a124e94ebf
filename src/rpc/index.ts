export { advertisedAddress, formatHostPort, parseHostPort, resolveAddresses } from './address.ts';
export {
  ClusterFormatError,
  ClusterOptionError,
  isConnectionRefused,
  TransportError,
  transportErrorCodes,
} from './errors.ts';
export { type CallOptions, type Calls, ClientPool } from './grpc/client.ts';
export type { CallContext, NodeHandlers } from './grpc/grpc_service.ts';
export { NodeServer } from './grpc/server.ts';
export { loadCredentials } from './grpc/tls.ts';
export { type ClusterIdentity, clusterIdMismatch } from './identity.ts';
export { LinkSpeed } from './link_speed.ts';
export { requestFromNode, requestUnlessSilent } from './node_requests.ts';
export { PeerClient } from './peer_client.ts';
export { chunksOf, packed } from './response_chunks.ts';
export { withSignsOfLife } from './signs_of_life.ts';
export type { StreamListenerDeps, StreamListenerOptions } from './streams/listener.ts';
export { type OpenedListener, openListener } from './streams/open_listener.ts';
export { type Serve, WorkerStream } from './streams/worker_stream.ts';
export { LogThrottle } from './throttled_log.ts';
export type { ClusterTlsFiles } from './tls_files.ts';
export { addressInCertificate } from './tls_names.ts';
export { WriteLink } from './write_link.ts';
