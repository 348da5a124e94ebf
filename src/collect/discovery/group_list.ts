/**
 * A list of target groups as text: `[{"targets": ["host:port"], "labels": {"name": "value"}}]`, in JSON or
 * YAML (prometheus.io/docs/prometheus/latest/configuration/configuration/#file_sd_config). Unknown fields are
 * refused, so that a typing error doesn't silently lose targets.
 */

import { hash } from 'node:crypto';
import { crc32 } from 'node:zlib';
import {
  atOnce,
  type Clock,
  checkJson,
  endsStep,
  errorText,
  InputBudget,
  InputLimitError,
  inSlices,
  Pace,
  type Steps,
} from '../../lib/base/index.ts';
import { parseJson } from '../../lib/config/index.ts';
import { isValidLabelName, Labels } from '../../lib/model/index.ts';
import { BadTargetsError } from './errors.ts';
import { addressLabel, type TargetGroup } from './target_group.ts';
import { type ListedGroup, parseYamlGroups, yamlGroupSteps } from './yaml_groups.ts';

type Syntax = 'json' | 'yaml';

/** The groups of a file or URL. */
export interface GroupList<Group = TargetGroup> {
  readonly groups: readonly Group[];
  /** The same groups, by the digest of the piece of text that they were read from. */
  readonly byDigest: ReadonlyMap<string, readonly Group[]>;
}

interface ListOrigin {
  /** The path or URL, and the name of the label that gets it. */
  readonly source: string;
  readonly label: string;
  readonly syntax: Syntax;
  /** A group of this list whose text is unchanged is not parsed again and keeps its identity, wherever it has moved. */
  readonly last: GroupList | undefined;
}

/** A long list takes seconds, so it is read in slices. Rejects with BadTargetsError or InputLimitError. */
export async function readGroupList(
  text: string,
  { source, label, syntax, last }: ListOrigin,
  clock: Clock,
): Promise<GroupList> {
  const toGroup = ({ targets, labels: listed }: ListedGroup): TargetGroup => {
    const labels = Labels.fromRecord({ ...listed, [label]: source });
    // The name comes from the contents, because with a position one insertion would rename all later groups.
    // Two groups may get the same name, so a reader must compare their contents too.
    return { source: `${source}:${crc32(`${labels.flat} ${targets[0]?.flat}`)}`, targets, labels };
  };
  const steps = listSteps(text, syntax, toGroup, last);
  const list = await inSlices(steps, new Pace(clock, new AbortController().signal));
  const isSame =
    last?.groups.length === list.groups.length && last.groups.every((one, at) => one === list.groups[at]);
  return isSame ? last : list;
}

/** Throws BadTargetsError. */
export function parseGroupList(text: string, syntax: Syntax): readonly ListedGroup[] {
  return atOnce(listSteps(text, syntax, (group) => group)).groups;
}

/** The memory of a group and of a target, until relabeling. */
const bytesOf = { group: 1_000, target: 120 } as const;

const digestOf = (text: string): string => hash('sha256', text, 'base64');

function* listSteps<Group>(
  text: string,
  syntax: Syntax,
  toGroup: (listed: ListedGroup) => Group,
  last?: GroupList<Group>,
): Steps<GroupList<Group>> {
  function* parse(list: string, isWhole: boolean, budget: InputBudget): Steps<Group[]> {
    const counted = (listed: ListedGroup): Group => {
      budget.hold(bytesOf.group + listed.targets.length * bytesOf.target);
      return toGroup(listed);
    };
    // YAML values are slices of their text. Without a copy, each version of a file would live as long as one of its groups.
    if (syntax === 'yaml')
      return (isWhole ? parseYamlGroups(list) : yield* yamlGroupSteps(structuredClone(list))).map(counted);
    const groups: Group[] = [];
    // A piece's JSON is garbage once its groups are built, so it has a budget of its own.
    checkJson(list, new InputBudget(budget.subject), { copies: 4 });
    yield* jsonSteps(list, (listed) => void groups.push(counted(listed)));
    return groups.slice();
  }
  function* read(pieces: Iterable<string>, isWhole: boolean): Steps<GroupList<Group>> {
    const groups: Group[] = [];
    const byDigest = new Map<string, readonly Group[]>();
    const budget = new InputBudget('the list of targets');
    for (const piece of pieces) {
      budget.take(piece.length);
      const digest = digestOf(piece);
      const found = last?.byDigest.get(digest) ?? (yield* parse(piece, isWhole, budget));
      byDigest.set(digest, found);
      for (const group of found) groups.push(group);
      yield;
    }
    return { groups, byDigest };
  }
  // A text that could only be read whole is not tried in pieces again.
  if (last?.byDigest.size === 1 && last.byDigest.has(digestOf(text))) return last;
  try {
    return yield* read(syntax === 'json' ? jsonPieces(text) : yamlPieces(text), false);
  } catch (error) {
    if (error instanceof InputLimitError) throw error;
    // A piece may use a YAML anchor of another piece, and an error must name its line in the whole text.
    return yield* read([text], true);
  }
}

/** The pattern ends with an unescaped quote and a letter, so it cannot match inside a JSON string. */
const jsonPieces = (text: string): Iterable<string> =>
  piecesOf(text, /\}\s*,(?=\s*\{\s*"[a-zA-Z])/g, '[', '}]');

function yamlPieces(text: string): Iterable<string> {
  const first = /^( *)-\s/m.exec(text);
  if (first === null || /\n(---|\.\.\.)/.test(text.slice(first.index))) return [text];
  const between = new RegExp(`\\n(?=${first[1]}-\\s)`, 'g');
  between.lastIndex = first.index;
  return piecesOf(text, between, '', '\n');
}

/** Cuts a list into lists of one group. A cut inside a string or a nested value leaves a piece that does not parse. */
function* piecesOf(text: string, between: RegExp, open: string, close: string): Generator<string> {
  for (let from = 0; ; from = between.lastIndex) {
    const cut = between.exec(text);
    yield (from > 0 ? open : '') + text.slice(from, cut?.index) + (cut === null ? '' : close);
    if (cut === null) return;
  }
}

function* jsonSteps(text: string, take: (group: ListedGroup) => void): Steps<void> {
  let content: unknown;
  try {
    content = parseJson(text);
  } catch (cause) {
    throw new BadTargetsError(errorText(cause), { cause });
  }
  if (content === null || content === '') return;
  if (!Array.isArray(content)) throw new BadTargetsError('a list of target groups was expected');
  for (const [index, group] of content.entries()) {
    take(yield* decodeGroup(withLowerCaseKeys(group), index));
    if (endsStep(index)) yield;
  }
}

/** Go matches JSON field names case-insensitively, so Prometheus accepts any case. */
function withLowerCaseKeys(group: unknown): unknown {
  if (!isRecord(group)) return group;
  return Object.fromEntries(Object.entries(group).map(([field, value]) => [field.toLowerCase(), value]));
}

function* decodeGroup(value: unknown, index: number): Steps<ListedGroup> {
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
  const decoded = new Array<Labels>(targets.length);
  for (const [at, address] of targets.entries()) {
    if (typeof address !== 'string' && address !== null)
      throw new BadTargetsError(`${where}: a target is not a string`);
    decoded[at] = Labels.fromRecord({ [addressLabel]: address ?? '' });
    if (endsStep(at)) yield;
  }
  return { targets: decoded, labels: decodeLabels(labels, where) };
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
