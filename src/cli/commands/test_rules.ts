/** `torchring test rules`: runs rule unit tests in promtool's format. */
import { writeFile } from 'node:fs/promises';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { parseRuleFile, type RuleGroupConfig } from '../../alerts/rules/index.ts';
import { errorText } from '../../lib/base/index.ts';
import { AnchoredRegex } from '../../lib/model/index.ts';
import { diskFiles, engineFeatures, fileProblem, ruleFileChecks } from '../../node/index.ts';
import { junitXml, parseTestFile, runRuleTest, type SuiteResult } from '../../tools/ruletest/index.ts';
import type { Cli, CliOutput } from '../command.ts';
import { addNames } from '../options.ts';

interface TestValues {
  readonly run?: readonly AnchoredRegex[];
  readonly diff?: boolean;
  readonly debug?: boolean;
  readonly ignoreUnknownFields?: boolean;
  readonly junit?: string;
  readonly enableFeature: readonly string[];
}

export function register(program: Command, cli: Cli): void {
  program
    .command('test')
    .description('Run unit tests')
    .option('--junit <path>', 'Write the results to this file as JUnit XML.')
    .command('rules')
    .description("Run rule unit tests in promtool's format; exits with 1 if one fails")
    .configureHelp({ showGlobalOptions: true })
    .argument('<files...>', 'test files')
    .option('--run <regex>', 'Run only the tests whose name matches. Repeatable.', addPattern)
    .option('--diff', 'Print only the alerts and samples that differ.')
    .option('--ignore-unknown-fields', 'Allow unknown fields in rule files.')
    .option('--debug', 'Print all series at the end of each test.')
    .addOption(
      new Option('--enable-feature <names>', 'Comma-separated feature flags that rules may use.')
        .argParser(addNames)
        .default([], 'none'),
    )
    .action(async (files: readonly string[], _values: unknown, command: Command) =>
      cli.setExitCode(await runFiles(files, command.optsWithGlobals<TestValues>(), cli)),
    );
}

function addPattern(text: string, before: readonly AnchoredRegex[] = []): readonly AnchoredRegex[] {
  try {
    return [...before, AnchoredRegex.compile(`.*(?:${text}).*`)];
  } catch {
    throw new InvalidArgumentError('It must be an RE2 regular expression.');
  }
}

async function runFiles(files: readonly string[], values: TestValues, output: CliOutput): Promise<number> {
  const suites: SuiteResult[] = [];
  let exitCode = 0;
  for (const file of files) {
    output.out(`Testing ${file}\n`);
    const suite = await runFile(file, values, output).catch(
      (error: unknown): SuiteResult => ({ file, error: errorText(error), tests: [] }),
    );
    suites.push(suite);
    const problems =
      suite.error?.split('\n') ??
      suite.tests.flatMap(({ name, failures }) => failures.map((failure) => `name: ${name}, ${failure}`));
    if (problems.length === 0) output.out('  SUCCESS\n\n');
    else {
      output.error(`  FAILED:\n${problems.map((problem) => `    ${problem}\n`).join('')}\n`);
      exitCode = 1;
    }
  }
  try {
    if (values.junit !== undefined) await writeFile(values.junit, junitXml(suites));
    return exitCode;
  } catch (error) {
    output.error(`torchring: --junit: cannot write ${values.junit}: ${fileProblem(error)}\n`);
    return 1;
  }
}

async function runFile(path: string, values: TestValues, output: CliOutput): Promise<SuiteResult> {
  const file = parseTestFile(await diskFiles.readText(path), path);
  const groups = await loadGroups(file.ruleFiles, values, output);
  const options = {
    file,
    groups,
    features: engineFeatures(values.enableFeature),
    asDiff: values.diff === true,
    debug: values.debug ? output.error : undefined,
  };
  const tests = [];
  for (const [index, test] of file.tests.entries()) {
    if (values.run?.some((pattern) => pattern.test(test.name)) === false) continue;
    tests.push({ name: test.name || `unnamed#${index}`, failures: await runRuleTest(test, options) });
  }
  if (tests.length === 0) output.error('  WARNING: no test was run\n');
  return { file: path, tests };
}

async function loadGroups(
  patterns: readonly string[],
  values: TestValues,
  output: CliOutput,
): Promise<RuleGroupConfig[]> {
  const checks = {
    ...ruleFileChecks(values.enableFeature),
    warn: (message: string) => output.error(`  WARNING: ${message}\n`),
  };
  const groupsByFile = new Map<string, readonly RuleGroupConfig[]>();
  for (const pattern of patterns) {
    const paths = await diskFiles.glob(pattern);
    if (paths.length === 0) output.error(`  WARNING: rule_files: ${pattern} matches no file\n`);
    for (const path of paths)
      groupsByFile.set(
        path,
        parseRuleFile(await diskFiles.readText(path), path, checks, {
          ignoreUnknownFields: values.ignoreUnknownFields === true,
        }),
      );
  }
  return [...groupsByFile.values()].flat();
}
