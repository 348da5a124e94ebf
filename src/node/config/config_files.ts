// Configuration files on disk, and the languages inside rule files: the outside world that reading a
// configuration needs.
import { existsSync } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import type { RuleFileChecks } from '../../alerts/rules/index.ts';
import { expandGlob } from '../../collect/discovery/index.ts';
import { errorText } from '../../lib/base/index.ts';
import { decodeFileText } from '../../lib/config/index.ts';
import { dropsLabel, parseExpr } from '../../lib/promql/index.ts';
import {
  alertmanagerFunctions,
  prometheusFunctionsForCheck,
  validateTemplate,
} from '../../lib/template/index.ts';
import { engineFeatures } from '../flags/features.ts';
import type { FileReader } from './config.ts';

/** A configuration file beyond this is refused; none is near. */
const fileBytesMax = 64 * 1024 * 1024;

/** A file error's text, without its code and system call. */
export function fileProblem(error: unknown): string {
  const text = errorText(error);
  return /^E[A-Z]+: (.*?)(?:, [a-z]+(?: '.*')?)?$/s.exec(text)?.[1] ?? text;
}

/** Files of this machine. */
export const diskFiles: FileReader = {
  async readText(path: string): Promise<string> {
    try {
      const { size } = await stat(path);
      if (size > fileBytesMax) throw new Error(`larger than ${fileBytesMax} bytes`);
      return decodeFileText(await readFile(path));
    } catch (cause) {
      throw new Error(`open ${path}: ${fileProblem(cause)}`, { cause });
    }
  },
  async glob(pattern: string): Promise<readonly string[]> {
    return (await expandGlob(pattern)).filter((path) => existsSync(path));
  },
};

/** Variables that templates of alerting rules may use, as Prometheus defines them. */
const alertVariables =
  '{{$labels := .Labels}}{{$externalLabels := .ExternalLabels}}{{$externalURL := .ExternalURL}}{{$value := .Value}}';

/** The message of what `check` throws, if anything. */
function problemOf(check: () => void): string | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    return errorText(error);
  }
}

/** For checking a rule file without knowing a node's flags: the features that add syntax. */
export const syntaxFeatures: readonly string[] = [
  'promql-experimental-functions',
  'promql-binop-fill-modifiers',
];

/**
 * PromQL and templates are checked by the modules that run them. `enabledFeatures` are names of --enable-feature: a
 * rule file may use exactly what an engine with them can evaluate.
 */
export function ruleFileChecks(enabledFeatures: readonly string[]): RuleFileChecks {
  const features = engineFeatures(enabledFeatures);
  return {
    validateExpr: (text) => problemOf(() => parseExpr(text, features)),
    hasTypeLabels: features.typeAndUnitLabels === true,
    dropsLabel: (text, label) => dropsLabel(parseExpr(text, features), label),
    validateTemplate: (text) =>
      problemOf(() => validateTemplate(alertVariables + text, prometheusFunctionsForCheck)),
  };
}

/** Templates in notification settings, as far as Alertmanager checks them when it reads its file. */
export function validateNotificationTemplate(text: string): string | undefined {
  return problemOf(() =>
    validateTemplate(
      text,
      alertmanagerFunctions(() => 0),
    ),
  );
}
