export { junitXml, type SuiteResult } from './junit.ts';
export { runRuleTest } from './run_test.ts';
export { parseTestFile } from './test_file.ts';
