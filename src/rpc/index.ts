export { advertisedAddress, formatHostPort, parseHostPort, resolveAddresses } from './address.ts';
export { chunksOf, packed } from './answer_chunks.ts';
export { askNode, askUnlessSilent } from './ask_node.ts';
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
export type { DoorDeps, DoorOptions } from './lines/door.ts';
export { Line, type Serve } from './lines/line.ts';
export { type OpenedDoor, openDoor } from './lines/open_door.ts';
export { LinkSpeed } from './link_speed.ts';
export { PeerClient } from './peer_client.ts';
export { withSignsOfLife } from './signs_of_life.ts';
export { LogThrottle } from './throttled_log.ts';
export type { ClusterTlsFiles } from './tls_files.ts';
export { addressInCertificate } from './tls_names.ts';
export { WriteLink } from './write_link.ts';
