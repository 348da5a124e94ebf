export { entryFor, restoreLog } from './notification_records.ts';
export { SilenceStore } from './silence_store.ts';
export { UncommittedOutcomes } from './uncommitted_outcomes.ts';
