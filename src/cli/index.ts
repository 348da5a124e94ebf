export { type CheckKind, runCheck } from './commands/check/check.ts';
