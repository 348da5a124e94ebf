/** How a shard hands its records to replication. */
import type { MarkedRange } from '../../wal/stamp_log.ts';
import type { Stamp } from '../../wal/stamps.ts';

export interface ReplicateOptions {
  /** No client waits for the append. */
  readonly mayWait?: boolean;
  /** The record has samples of a handoff or a repair. */
  readonly isBulk?: boolean;
  /** It is the WAL's last record. Others repeat samples, or have none. */
  readonly isLogged?: boolean;
  readonly stamp?: Stamp | undefined;
  /** The record stands for a block that was received in this range. */
  readonly blockRange?: MarkedRange;
  /** The streams whose followers were sent that block. */
  readonly hasBlock?: ReadonlySet<number> | undefined;
  /** The bytes are a part of a head that was handed off. */
  readonly isHeadPart?: boolean;
}

/**
 * Sends a record to the shard's other replicas. The result resolves when they have it and all earlier ones. It may
 * reject, and then so does the append, whose samples are kept anyway; it must not throw.
 */
export type Replicate = (record: Uint8Array, options: ReplicateOptions) => Promise<void> | undefined;
