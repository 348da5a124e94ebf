/**
 * A list of target groups as text: `[{"targets": ["host:port"], "labels": {"name": "value"}}]`, in JSON or
 * YAML (prometheus.io/docs/prometheus/latest/configuration/configuration/#file_sd_config). Unknown fields are
 * refused, so that a typing error doesn't silently lose targets.
 */
import { errorText } from '../../lib/base/index.ts';
import { ConfigError, decodeYaml, parseJson } from '../../lib/config/index.ts';
import { isValidLabelName, Labels } from '../../lib/model/index.ts';
import { staticGroups } from './config/basic.ts';
import { BadTargetsError } from './errors.ts';
import { addressLabel } from './target_group.ts';

export interface ListedGroup {
  readonly targets: Labels[];
  readonly labels: Record<string, string>;
}

/** Throws BadTargetsError. */
export function parseGroupList(text: string, syntax: 'json' | 'yaml'): ListedGroup[] {
  if (syntax === 'yaml') return parseYamlGroups(text);
  let content: unknown;
  try {
    content = parseJson(text);
  } catch (cause) {
    throw new BadTargetsError(errorText(cause), { cause });
  }
  if (content === null || content === '') return [];
  if (!Array.isArray(content)) throw new BadTargetsError('a list of target groups was expected');
  return content.map((group, index) => decodeGroup(withLowerCaseKeys(group), index));
}

/** Go matches JSON field names case-insensitively, so Prometheus accepts any case. */
function withLowerCaseKeys(group: unknown): unknown {
  if (!isRecord(group)) return group;
  return Object.fromEntries(Object.entries(group).map(([field, value]) => [field.toLowerCase(), value]));
}

function parseYamlGroups(text: string): ListedGroup[] {
  try {
    return decodeYaml(text, staticGroups, { file: '' }).value.map(({ targets, labels }) => ({
      targets: targets.map((address) => Labels.fromRecord({ [addressLabel]: address })),
      labels,
    }));
  } catch (cause) {
    if (!(cause instanceof ConfigError)) throw cause;
    const key = cause.field === '' ? '' : `key ${cause.field}: `;
    const [{ column, message } = { column: 1, message: '' }] = cause.problems;
    throw new BadTargetsError(`line ${cause.line}, column ${column}: ${key}${message}`, { cause });
  }
}

function decodeGroup(value: unknown, index: number): ListedGroup {
  const where = `target group ${index}`;
  if (value === null || value === '') throw new BadTargetsError(`${where}: nil target group item found`);
  if (!isRecord(value)) throw new BadTargetsError(`${where}: expected targets and labels`);
  for (const field of Object.keys(value)) {
    if (field !== 'targets' && field !== 'labels')
      throw new BadTargetsError(`${where}: unknown field "${field}"`);
  }
  const targets = isNothing(value['targets']) ? [] : value['targets'];
  const labels = isNothing(value['labels']) ? {} : value['labels'];
  if (!Array.isArray(targets)) throw new BadTargetsError(`${where}: targets: a list was expected`);
  if (!isRecord(labels)) throw new BadTargetsError(`${where}: labels: name and value pairs were expected`);
  return {
    targets: targets.map((address) => {
      if (typeof address !== 'string' && address !== null)
        throw new BadTargetsError(`${where}: a target is not a string`);
      return Labels.fromRecord({ [addressLabel]: address ?? '' });
    }),
    labels: decodeLabels(labels, where),
  };
}

function decodeLabels(labels: Record<string, unknown>, where: string): Record<string, string> {
  const decoded: [string, string][] = [];
  for (const [name, value] of Object.entries(labels)) {
    if (!isValidLabelName(name)) throw new BadTargetsError(`${where}: "${name}" is not a valid label name`);
    if (typeof value !== 'string' && value !== null)
      throw new BadTargetsError(`${where}: label "${name}" is not a string`);
    decoded.push([name, value ?? '']);
  }
  return Object.fromEntries(decoded);
}

const isNothing = (value: unknown): boolean => value === undefined || value === null || value === '';

const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
