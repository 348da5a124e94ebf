/** What a cluster node gets from its surroundings. */
import type { Clock, Logger, Random, Registry } from '../lib/base/index.ts';
import type { ClusterStorage } from './storage/level_storage.ts';
import type { openGrpcTransport } from './wire/transport.ts';

export interface ClusterDeps {
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly registry: Registry;
  /** In place of the disk at `dataPath`. */
  readonly storage?: ClusterStorage;
  /** In place of sockets. */
  readonly openTransport?: typeof openGrpcTransport;
  /** The node joins when this resolves. Until then it only tells its peers that it is starting. */
  readonly ready?: Promise<unknown>;
}
