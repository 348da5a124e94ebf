/** Test results as JUnit XML, for CI systems. */

export interface SuiteResult {
  readonly file: string;
  /** Why the file could not be run. */
  readonly error?: string;
  readonly tests: readonly { readonly name: string; readonly failures: readonly string[] }[];
}

/** XML cannot represent most control characters. */
const escapeXml = (text: string): string =>
  text.replace(/[<>&"]/g, (char) => `&#${char.charCodeAt(0)};`).replace(/(?![\n\t])\p{Cc}/gu, '\ufffd');

function testCase(name: string, element: 'failure' | 'error', texts: readonly string[]): string {
  return `<testcase name="${escapeXml(name)}">${texts.map((text) => `<${element}>${escapeXml(text)}</${element}>`).join('')}</testcase>\n`;
}

function suite({ file, error, tests }: SuiteResult): string {
  const cases = tests.map(({ name, failures }) => testCase(name, 'failure', failures));
  if (error !== undefined) cases.push(testCase(file, 'error', [error]));
  const failed = tests.filter(({ failures }) => failures.length > 0).length;
  return `<testsuite name="${escapeXml(file)}" tests="${cases.length}" failures="${failed}" errors="${cases.length - tests.length}">\n${cases.join('')}</testsuite>\n`;
}

export function junitXml(suites: readonly SuiteResult[]): string {
  return `<?xml version="1.0" encoding="UTF-8"?>\n<testsuites>\n${suites.map(suite).join('')}</testsuites>\n`;
}
