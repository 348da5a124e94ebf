/** Reads rule files and dashboards, also from the Kubernetes objects that hold them. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parseRuleFile } from '../../alerts/rules/index.ts';
import { errorText } from '../../lib/base/index.ts';
import { decode, decodeFileText, decodeYamlDocuments } from '../../lib/config/index.ts';
import {
  type Dashboard,
  type Fields,
  fieldsOf,
  isDashboard,
  listOf,
  readDashboard,
  textOf,
} from '../../server/dashboards/index.ts';
import type { RuleText } from './rules.ts';

export interface Inputs {
  readonly rules: RuleText[];
  readonly dashboards: Dashboard[];
  /** About files in directories that could not be used. */
  readonly notes: string[];
}

const extension = /\.(json|ya?ml|rules)$/i;
const depthMax = 16;
/** The servers judge the expressions. */
const noChecks = { validateExpr: () => undefined, validateTemplate: () => undefined };

/** Throws if a path that was named gives nothing to compare. */
export function readInputs(paths: readonly string[]): Inputs {
  const inputs: Inputs = { rules: [], dashboards: [], notes: [] };
  for (const path of paths) {
    if (!statSync(path).isDirectory()) readFile(path, inputs);
    else if (readDirectory(path, inputs, 0) === 0)
      throw new Error(`${path} contains no rule file or dashboard`);
  }
  return inputs;
}

/** Returns the number of files used. Hidden entries are skipped: a mounted ConfigMap has each file there once more. */
function readDirectory(directory: string, inputs: Inputs, depth: number): number {
  let used = 0;
  for (const name of readdirSync(directory)
    .filter((entry) => !entry.startsWith('.'))
    .sort()) {
    const path = join(directory, name);
    try {
      if (statSync(path).isDirectory()) used += depth < depthMax ? readDirectory(path, inputs, depth + 1) : 0;
      else if (extension.test(name)) {
        readFile(path, inputs);
        used++;
      }
    } catch (error) {
      inputs.notes.push(`Skipped ${errorText(error)}`);
    }
  }
  return used;
}

function readFile(path: string, inputs: Inputs): void {
  if (!readText(decodeFileText(readFileSync(path)), path, inputs))
    throw new Error(`${path}: not a rule file or a Grafana dashboard`);
}

/** Returns whether the text was recognized. */
function readText(text: string, path: string, inputs: Inputs): boolean {
  if (/^["']?groups["']?\s*:/m.test(text)) return readRules(text, path, inputs);
  return documentsOf(text, path)
    .map((document) => readObject(fieldsOf(document), path, inputs))
    .includes(true);
}

function documentsOf(text: string, path: string): unknown[] {
  if (!/\.json$/i.test(path)) return decodeYamlDocuments(text, decode.anyValue, { file: path });
  try {
    return [JSON.parse(text)];
  } catch (cause) {
    throw new Error(`${path}: ${errorText(cause).split('\n', 1)[0]}`, { cause });
  }
}

function readRules(text: string, path: string, { rules }: Inputs): boolean {
  for (const group of parseRuleFile(text, path, noChecks, { ignoreUnknownFields: true })) {
    for (const { alert, record, expr } of group.rules)
      rules.push({ place: basename(path), name: alert || record, isAlert: alert !== '', expr });
  }
  return true;
}

function readObject(json: Fields, path: string, inputs: Inputs): boolean {
  if (Array.isArray(json['groups'])) return readRules(JSON.stringify(json), path, inputs);
  if (isDashboard(json)) {
    const dashboard = readDashboard(json);
    inputs.dashboards.push({ ...dashboard, title: dashboard.title || basename(path) });
    return true;
  }
  const files = json['kind'] === 'ConfigMap' ? Object.entries(fieldsOf(json['data'])) : [];
  const inner = [json['dashboard'], json['spec']].filter((value) => value !== undefined).map(fieldsOf);
  return [
    ...files.map(([name, text]) => extension.test(name) && readText(textOf(text), `${path}/${name}`, inputs)),
    ...[...inner, ...listOf(json['items'])].map((object) => readObject(object, path, inputs)),
  ].includes(true);
}
