export type { ReferenceKind } from './http_settings.ts';
export {
  extraOperatorKinds,
  type OperatorKind,
  operatorKinds,
  type Translation,
  translate,
} from './translate.ts';
