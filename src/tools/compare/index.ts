export {
  type CompareOptions,
  type Comparison,
  compareServers,
  hasDifferences,
  hasEvidence,
} from './compare.ts';
export { type Inputs, readInputs } from './files.ts';
export { reportText } from './report.ts';
