export { mapAhead } from './concurrency.ts';
export { createBackup } from './create.ts';
export { type Deletion, deleteBackups, surplusBackups } from './delete.ts';
export { blocksOf, type Manifest, totalOf } from './manifest.ts';
export { openRepository } from './open.ts';
export type { Reporter } from './reporter.ts';
export type { Repository } from './repository.ts';
export { type RestoreResult, restoreSamples, type SampleFilter, verifyBackup } from './restore.ts';
export { restoreState, type StateCounts } from './restore_state.ts';
