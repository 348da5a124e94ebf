// `torchring check`: validates configuration files as promtool does, naming the file, line and field of every error.

import { text as readAll } from 'node:stream/consumers';
import {
  type LoadedAlertmanagerConfig,
  loadAlertmanagerConfig,
  parseAlertmanagerConfig,
} from '../../../alerts/alertmanager/index.ts';
import { type GroupDefinition, parseNamespaces, parseRuleFile } from '../../../alerts/rules/index.ts';
import { errorText } from '../../../lib/base/index.ts';
import { ConfigError, findPlace } from '../../../lib/config/index.ts';
import {
  checkAgentConfig,
  directoryOf,
  diskFiles,
  findRuleFiles,
  loadPrometheusConfig,
  notYetEffective,
  type PrometheusConfig,
  parsePrometheusConfig,
  ruleFileChecks,
  unsupportedDiscovery,
  validateNotificationTemplate,
} from '../../../node/index.ts';
import { loadAccess, overlapWarnings } from '../../../server/access/index.ts';
import { loadWebConfig } from '../../../server/web/index.ts';
import { parsePolicy } from '../../../storage/policy/index.ts';
import type { CliOutput } from '../../command.ts';
import { type FileProblem, missingFiles } from './files.ts';
import { type LintOptions, lintExitCode, lintJobs, lintRules } from './lint.ts';
import { checkTargets } from './targets.ts';
import { explainVictoria, victoriaWarnings } from './victoria.ts';

export type CheckKind = 'config' | 'rules' | 'alertmanager' | 'web-config' | 'policy' | 'access';

export interface CheckOptions extends LintOptions {
  readonly syntaxOnly: boolean;
  /** The Prometheus release whose fields are accepted. */
  readonly compatibility: '3.5' | 'latest';
  /** Names of --enable-feature, by which the rules are judged. */
  readonly enabledFeatures: readonly string[];
  readonly agent?: boolean | undefined;
  /** In rule files. */
  readonly ignoreUnknownFields?: boolean | undefined;
  /** The files are those of `rule_files`, where a node accepts no PrometheusRule objects. */
  readonly areConfigured?: boolean;
}

const failedExitCode = 1;
/** Stands in for a file name. */
export const standardInput = 'standard input';

/** The message for a valid file, and the rule files that it names. */
interface Verdict {
  readonly lines: readonly string[];
  readonly lintFindings?: readonly string[];
  readonly ruleFiles?: readonly string[];
}

/** Rejects with ConfigError, or an Error for a file that cannot be read. */
type Check = (file: string, options: CheckOptions) => Promise<Verdict>;

/**
 * Checks every file, and after it the rule files that it names, and prints a verdict for each. Resolves with 1 if a file is
 * invalid, else with 3 for a fatal lint finding, else with 0.
 */
export async function runCheck(
  kind: CheckKind,
  files: readonly string[],
  options: CheckOptions,
  output: CliOutput,
): Promise<number> {
  const exitCodes = new Set<number>();
  for (const file of files) {
    output.out(`Checking ${file}\n`);
    let ruleFiles: readonly string[] = [];
    try {
      const verdict = await checks[kind](file, options);
      for (const line of verdict.lines) output.out(`  ${line}\n`);
      for (const finding of verdict.lintFindings ?? []) {
        output.error(`  ${options.lintFatal ? 'FAILED' : 'WARNING'}: ${finding.replaceAll('\n', '\n  ')}\n`);
        if (options.lintFatal) exitCodes.add(lintExitCode);
      }
      ruleFiles = verdict.ruleFiles ?? [];
    } catch (error) {
      exitCodes.add(failedExitCode);
      const reason = errorText(error);
      const lines =
        error instanceof ConfigError || reason.startsWith(`${file}: `) ? reason : `${file}: ${reason}`;
      output.error(`  FAILED: ${lines.replaceAll('\n', '\n  ')}\n`);
    }
    output.out('\n');
    exitCodes.add(await runCheck('rules', ruleFiles, { ...options, areConfigured: true }, output));
  }
  return [failedExitCode, lintExitCode].find((code) => exitCodes.has(code)) ?? 0;
}

const checks: Readonly<Record<CheckKind, Check>> = {
  config: withVictoriaHints(checkConfig),
  rules: withVictoriaHints(checkRules),
  alertmanager: checkAlertmanager,
  access: async (file) => {
    const access = await loadAccess(file, diskFiles.readText);
    return {
      lines: [...overlapWarnings(access).map(warningLine), `SUCCESS: ${access.users.length} users found`],
    };
  },
  policy: async (file) => {
    parsePolicy(await diskFiles.readText(file), file);
    return { lines: [`SUCCESS: ${file} is a valid policy file`] };
  },
  'web-config': async (file) => {
    loadWebConfig(file);
    return { lines: [`SUCCESS: ${file} is a valid web configuration`] };
  },
};

type Files = typeof diskFiles;

/** The hints need the texts of the files, which are kept because a pipe can be read only once. */
function withVictoriaHints(
  check: (file: string, options: CheckOptions, files: Files) => Promise<Verdict>,
): Check {
  return async (file, options) => {
    const texts = new Map<string, string>();
    const readText = async (path: string): Promise<string> => {
      const text = await (path === standardInput ? readAll(process.stdin) : diskFiles.readText(path));
      texts.set(path, text);
      return text;
    };
    try {
      const verdict = await check(file, options, { ...diskFiles, readText });
      const warnings = [...texts].flatMap(([path, text]) => victoriaWarnings(text, path));
      return { ...verdict, lines: [...warnings.map(warningLine), ...verdict.lines] };
    } catch (error) {
      if (error instanceof ConfigError) explainVictoria(error, texts.get(error.file) ?? '');
      throw error;
    }
  };
}

async function checkRules(file: string, options: CheckOptions, files: Files): Promise<Verdict> {
  const text = await files.readText(file);
  const warnings: string[] = [];
  const groups = ruleGroupsIn(text, file, options, (message) => warnings.push(message));
  return {
    lines: [
      ...warnings.map(warningLine),
      `SUCCESS: ${groups.reduce((sum, { rules }) => sum + rules.length, 0)} rules found`,
    ],
    lintFindings: lintRules(groups, options),
  };
}

function ruleGroupsIn(
  text: string,
  file: string,
  options: CheckOptions,
  warn: (message: string) => void,
): readonly GroupDefinition[] {
  const { enabledFeatures, areConfigured, ignoreUnknownFields = false } = options;
  const input = [text, file, { ...ruleFileChecks(enabledFeatures), warn }] as const;
  try {
    // Strictly at first: without its unknown fields, a Kubernetes object would pass as a file without rules.
    return parseRuleFile(...input);
  } catch (error) {
    const isObject = error instanceof ConfigError && /^(kind$|spec\b)/.test(error.field);
    if (isObject && !areConfigured)
      return parseNamespaces(...input, { ignoreUnknownFields }).flatMap((document) => document.groups);
    if (!ignoreUnknownFields) throw error;
    return parseRuleFile(...input, { ignoreUnknownFields });
  }
}

async function checkConfig(file: string, options: CheckOptions, files: Files): Promise<Verdict> {
  const { syntaxOnly, compatibility } = options;
  const shared = { environment: process.env, compatibility };
  const config = syntaxOnly
    ? parsePrometheusConfig(await files.readText(file), { ...shared, file, directory: directoryOf(file) })
    : await loadPrometheusConfig(file, files, shared);
  const agentWarnings = options.agent ? checkAgentConfig(file, config) : [];
  const missing = syntaxOnly ? [] : await missingFiles(config);
  const targets = await checkTargets(config, syntaxOnly);
  const unsupported = unsupportedDiscovery(config);
  const problems = [...missing, ...targets.problems, ...(syntaxOnly ? [] : unsupported)];
  if (problems.length > 0) throw await placed(problems, config, file);
  const ruleFiles = syntaxOnly ? [] : await existingRuleFiles(config);
  const warnings = [
    ...unsupported.map(({ message }) => message),
    ...agentWarnings,
    ...notYetEffective(config),
  ];
  const lines = [...targets.warnings, ...warnings.map(warningLine)];
  if (ruleFiles.length > 0) lines.push(`SUCCESS: ${ruleFiles.length} rule files found`);
  lines.push(`SUCCESS: ${file} is valid prometheus config file syntax`);
  return { lines, ruleFiles, lintFindings: syntaxOnly ? [] : lintJobs(config, options) };
}

async function existingRuleFiles(config: PrometheusConfig): Promise<readonly string[]> {
  const { found, missing } = await findRuleFiles(config, diskFiles);
  const [first] = missing;
  if (first === undefined) return found;
  const message = 'does not point to an existing file';
  throw new ConfigError(first, [{ line: 1, column: 1, field: '', message }]);
}

/** The problems of the first file that has any: the configuration, or a file that it takes jobs from. */
async function placed(
  problems: readonly FileProblem[],
  config: PrometheusConfig,
  mainFile: string,
): Promise<ConfigError> {
  const all = problems.map(({ path, message }) => {
    const [section, index, ...rest] = path;
    const job = section === 'scrape_configs' ? config.scrapeConfigs[Number(index)]?.jobName : undefined;
    const place = config.jobPlaces.get(job ?? '');
    return place === undefined
      ? { file: mainFile, path, message }
      : { file: place.file, path: ['scrape_configs', place.index, ...rest], message };
  });
  const file = all[0]?.file ?? mainFile;
  const text = await diskFiles.readText(file);
  const here = all.filter((problem) => problem.file === file);
  return new ConfigError(
    file,
    here.map(({ path, message }) => ({ ...findPlace(text, path), field: fieldOf(path), message })),
  );
}

function fieldOf(path: readonly (string | number)[]): string {
  return path.reduce<string>(
    (field, step) =>
      typeof step === 'number' ? `${field}[${step}]` : field === '' ? step : `${field}.${step}`,
    '',
  );
}

async function checkAlertmanager(file: string, options: CheckOptions): Promise<Verdict> {
  const settings = {
    file,
    directory: directoryOf(file),
    environment: process.env,
    compatibility: options.compatibility,
    validateTemplate: validateNotificationTemplate,
  };
  const { config, warnings } = options.syntaxOnly
    ? { config: parseAlertmanagerConfig(await diskFiles.readText(file), settings), warnings: [] }
    : await loadAlertmanagerConfig(settings, diskFiles);
  return { lines: [...warnings.map(warningLine), 'SUCCESS', ...found(config)] };
}

const warningLine = (text: string): string => `WARNING: ${text}`;

function found(config: LoadedAlertmanagerConfig): readonly string[] {
  return [
    'Found:',
    ' - global config',
    ' - route',
    ` - ${config.inhibitRules.length} inhibit rules`,
    ` - ${config.receivers.length} receivers`,
    ` - ${config.templates.length} templates`,
  ];
}
