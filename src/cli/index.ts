export { runCheck } from './check.ts';
export type { CheckKind } from './cli.ts';
