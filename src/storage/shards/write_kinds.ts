/** The kinds of write, and how the owner treats each. */

export interface ClientOrigin {
  readonly kind: 'client' | 'redundantClient';
  /** The view of the worker that the request entered, if that is another one. The write is then only repeated if its shard moves. */
  readonly forwarded?: {
    readonly lastDeletion: number;
    readonly hasQuorum: boolean;
    readonly signal?: AbortSignal;
  };
  /** Called once no later write can overtake the first attempt of any sample. */
  readonly onStarted?: () => void;
  /** Whether a later write of the sender may have started by now. */
  readonly mayBeOvertaken?: () => boolean;
  /** Set if another worker has made an attempt: none starts after this, on the monotonic clock. */
  readonly untilMs?: number;
}

/** `lastDeletion` is the last one that was known when the samples were produced or read. `epoch` is their sample epoch. */
export type WriteOrigin =
  | ClientOrigin
  | { readonly kind: 'internal' | 'notes' }
  | {
      readonly kind: 'scrape' | 'generated' | 'rule' | 'held' | 'markers';
      readonly lastDeletion: number;
      /** How long each part waits for a reachable owner, if not the usual time. */
      readonly deadlineMs?: number;
    }
  | { readonly kind: 'lateScrape' | 'merge'; readonly lastDeletion: number; readonly epoch: number };

export type WriteKind = WriteOrigin['kind'];

interface WriteRules {
  /** What happens to samples that a deletion after the fence's matches. */
  readonly ifDeleted: 'keep' | 'retry' | 'drop' | 'dropIfRepeated';
  /** A client gets an acknowledgement, so `--cluster.min-insync` applies. */
  readonly isAcknowledged?: true;
  /** The owner chooses between redundant senders. */
  readonly hasSenders?: true;
  /** This node writes the same series again at every interval. */
  readonly isPeriodic?: true;
  /** The samples are merged at any age. */
  readonly isMerged?: true;
  /** The write may be delayed to save work. */
  readonly mayWait?: true;
}

export const writeKinds: Readonly<Record<WriteKind, WriteRules>> = {
  /** Remote write and OTLP. A delayed attempt may have been given up, and its retry acknowledged and deleted. */
  client: { ifDeleted: 'retry', isAcknowledged: true },
  /** The same under `ha_senders`. */
  redundantClient: { ifDeleted: 'retry', isAcknowledged: true, hasSenders: true },
  /** Samples of a standby sender that an owner resends. The choice of the sender applies the deletions. */
  held: { ifDeleted: 'keep', hasSenders: true },
  scrape: { ifDeleted: 'dropIfRepeated', mayWait: true, isPeriodic: true },
  /** A piece of a long scrape, or the results of a restricted rule. */
  generated: { ifDeleted: 'dropIfRepeated', isPeriodic: true },
  /** Exempt from series limits. */
  rule: { ifDeleted: 'dropIfRepeated', isPeriodic: true },
  /** A scrape that a later one has overtaken. */
  lateScrape: { ifDeleted: 'drop', isMerged: true },
  /** Data of another replica. An owner has accepted it before, so no limit on new series applies. */
  merge: { ifDeleted: 'drop', isMerged: true },
  /** For series that a read has shown to have ended. A later deletion may have made it seem so. */
  markers: { ifDeleted: 'drop' },
  /** Pushed groups. */
  internal: { ifDeleted: 'keep' },
  notes: { ifDeleted: 'keep', mayWait: true },
};
