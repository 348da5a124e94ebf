import type { Clock, Logger } from '../base/index.ts';
import type { HostPort } from './address.ts';
import type { Pipe } from './channel/pipe.ts';
import type { OlderMembers } from './compat/fixed_proof.ts';
import type { ClusterIdentity } from './identity.ts';
import type { ClusterTlsFiles } from './tls_files.ts';

export interface ListenerOptions {
  readonly identity: ClusterIdentity;
  readonly host: string;
  /** The worker listens on the first of these that is free; on any free port when there are none. */
  readonly ports?: readonly number[];
  readonly tls?: ClusterTlsFiles | undefined;
}

export interface ListenerDeps {
  readonly clock: Clock;
  readonly log: Logger;
  /** Empty while the node belongs to no cluster. */
  readonly clusterId: () => string;
  /** The host that this node advertises; by default, the one that is bound. */
  readonly advertisedHost?: () => string | undefined;
  readonly olderMembers?: OlderMembers;
  /** A worker of that node has opened a stream. A throw refuses it. */
  readonly onCaller: (nodeId: string, pipe: Pipe) => void;
}

export interface WorkerListener {
  readonly port: number;
  /** Resolves once the other worker has accepted the stream. Rejects with TransportError. */
  dial(target: HostPort): Promise<Pipe>;
  close(): void;
}
