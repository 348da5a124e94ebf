export type { MarkerDeps } from './marker_jobs.ts';
export { type PushWriterChange, pushedGroupId } from './pushed_groups.ts';
export { type GroupOutput, ruleWriters } from './rule_writers.ts';
export { Staleness, type WriterLease, type WriterLists, type WriterSpec } from './staleness.ts';
export { jobsOf, TargetSelector } from './target_selector.ts';
export { decodeWriter, heartbeatOf, selectorOf, type TargetWriter, writerId } from './writer.ts';
