export type { Change } from './changes.ts';
export type { Outcome } from './committer.ts';
export { Gateway } from './gateway.ts';
export { parseGroupingKey } from './grouping_key.ts';
