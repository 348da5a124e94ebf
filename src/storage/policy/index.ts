export { type BlockedQuery, blockedQueryCode } from './blocked_query.ts';
export { type ChangedPolicy, changeTo, historyOf, isUndone } from './grace_period.ts';
export { emptyPolicy, type Policy, parsePolicy } from './policy_file.ts';
export { selectorField } from './selector_field.ts';
