/** The contract of a node collector. */
import type { Logger } from '../../../lib/base/index.ts';
import type { Exposition } from '../exposition.ts';
import type { Flags } from '../flags.ts';

export interface Host {
  /** Mount points, without a trailing slash. */
  readonly proc: string;
  readonly sys: string;
  readonly root: string;
  readonly flags: Flags;
  readonly log: Logger;
}

/** Validates its flags once and returns what runs at each scrape. Reads that can block must be asynchronous. */
export type Collector = (host: Host) => (out: Exposition) => void | Promise<void>;
