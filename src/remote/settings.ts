/** What a worker is told about remote storage. Survives a structured clone. */

import type { RemoteReadConfig, RemoteWriteConfig } from '../formats/remote/index.ts';
import type { NameScheme } from '../lib/model/index.ts';

export interface AgentSettings {
  /** Samples are kept this long even when they have been sent. */
  readonly minTimeMs: number;
  readonly truncateIntervalMs: number;
}

export interface RemoteStorageSettings {
  readonly write: readonly RemoteWriteConfig[];
  readonly read: readonly RemoteReadConfig[];
  readonly externalLabels: Readonly<Record<string, string>>;
  readonly nameScheme: NameScheme;
  readonly typeAndUnitLabels: boolean;
  readonly agent: AgentSettings | undefined;
}
