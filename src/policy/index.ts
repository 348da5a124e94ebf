export { emptyPolicy, type Policy, parsePolicy } from './policy_file.ts';
export { selectorField } from './selector_field.ts';
