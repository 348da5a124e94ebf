export type { ReferenceKind } from './http_settings.ts';
export { type OperatorKind, operatorKinds, type Translation, translate } from './translate.ts';
