export { type CheckKind, runCheck } from './check.ts';
