export { type BlockedQuery, blockedQueryCode } from './blocked_query.ts';
export {
  type AgreedRetention,
  type ChangedPolicy,
  changeTo,
  historyOf,
  isUndone,
  shorteningEndMs,
  withRetention,
} from './grace_period.ts';
export { emptyPolicy, type Policy, parsePolicy } from './policy_file.ts';
export { selectorField } from './selector_field.ts';
