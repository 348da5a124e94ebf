/**
 * Compares verdicts on third-party configuration files with those of promtool and amtool. TORCHRING_CONFIG_CASES_DIR names
 * either checkouts of Prometheus and Alertmanager, separated as in PATH, whose test data the real tools judge during the test;
 * or a directory with the folders prometheus, rules and alertmanager, each with a VERDICTS.tsv (file, good or bad, message).
 */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { basename, delimiter, join } from 'node:path';
import { test } from 'node:test';
import { runCheck } from '../../../src/cli/index.ts';
import { ConfigError } from '../../../src/lib/config/index.ts';
import { realTool, skipWithoutPeers } from './programs.ts';

const directories = process.env['TORCHRING_CONFIG_CASES_DIR']?.split(delimiter).filter(Boolean) ?? [];

const kinds = [
  {
    kind: 'config',
    folder: 'prometheus',
    project: 'prometheus',
    testData: 'config/testdata',
    judge: ['promtool', 'check', 'config', '--syntax-only'],
  },
  {
    kind: 'rules',
    folder: 'rules',
    project: 'prometheus',
    testData: 'model/rulefmt/testdata',
    judge: ['promtool', 'check', 'rules', '--lint=none'],
  },
  {
    kind: 'alertmanager',
    folder: 'alertmanager',
    project: 'alertmanager',
    testData: 'config/testdata',
    judge: ['amtool', 'check-config'],
  },
] as const;

/** Whether each file, by its path, is valid. */
type Verdicts = Map<string, boolean>;

function recordedVerdicts(folder: string): Verdicts {
  const [, ...rows] = readFileSync(join(folder, 'VERDICTS.tsv'), 'utf8').trimEnd().split('\n');
  return new Map(
    rows
      .map((row) => row.split('\t'))
      .map(([file = '', verdict]) => [join(folder, file), verdict === 'good']),
  );
}

async function realVerdicts(folder: string, [tool = '', ...words]: readonly string[]): Promise<Verdicts> {
  const verdicts: Verdicts = new Map();
  for (const name of readdirSync(folder).filter((one) => /\.ya?ml$/.test(one)))
    verdicts.set(join(folder, name), (await realTool(tool, [...words, join(folder, name)])).exitCode === 0);
  return verdicts;
}

function isCheckoutOf(project: string, directory: string): boolean {
  const file = join(directory, 'go.mod');
  return existsSync(file) && readFileSync(file, 'utf8').includes(`module github.com/prometheus/${project}\n`);
}

for (const { kind, folder, project, testData, judge } of kinds) {
  test(`verdicts on ${folder} files are those of the real tool, with a line`, async (context) => {
    if (directories.length === 0)
      return context.skip(
        'third-party cases: set TORCHRING_CONFIG_CASES_DIR to checkouts of Prometheus and Alertmanager',
      );
    const recorded = directories.find((one) => existsSync(join(one, folder, 'VERDICTS.tsv')));
    const checkout = directories.find((one) => isCheckoutOf(project, one));
    let verdicts: Verdicts;
    if (recorded !== undefined) verdicts = recordedVerdicts(join(recorded, folder));
    else if (checkout === undefined)
      return context.skip(`add a checkout of prometheus/${project} to TORCHRING_CONFIG_CASES_DIR`);
    else if (skipWithoutPeers) return context.skip(skipWithoutPeers);
    else verdicts = await realVerdicts(join(checkout, testData), judge);
    assert.ok(verdicts.size > 0);
    const differences: string[] = [];
    for (const [file, isValid] of verdicts) {
      let said = '';
      const output = {
        out: () => {},
        error: (text: string) => {
          said += text;
        },
      };
      const options = { syntaxOnly: true, compatibility: '3.5', enabledFeatures: [] } as const;
      const isAccepted = (await runCheck(kind, [file], options, output)) === 0;
      const hasLine = new RegExp(`${RegExp.escape(basename(file))}:[1-9][0-9]*: `).test(said);
      if (isAccepted !== isValid) differences.push(`${file} is ${isValid ? 'valid' : 'invalid'}: ${said}`);
      else if (!isAccepted && !hasLine) differences.push(`${file} is refused without a line: ${said}`);
    }
    assert.deepEqual(differences, []);
  });
}

test('a bad file is a ConfigError with the line as a number', () => {
  const error = new ConfigError('x.yml', [{ line: 3, column: 1, field: 'a.b', message: 'wrong' }]);
  assert.equal(error.message, 'x.yml:3: a.b: wrong');
  assert.equal(error.line, 3);
});
