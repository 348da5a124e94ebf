export type { Change } from './changes.ts';
export type { Outcome } from './committer.ts';
export { Gateway } from './gateway.ts';
export type { ParsedFamily } from './group.ts';
export { parseGroupingKey } from './grouping_key.ts';
export { parseText } from './parse_text.ts';
