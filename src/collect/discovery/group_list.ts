/**
 * A list of target groups as text: `[{"targets": ["host:port"], "labels": {"name": "value"}}]`, in JSON or
 * YAML (prometheus.io/docs/prometheus/latest/configuration/configuration/#file_sd_config). Unknown fields are
 * refused, so that a typing error doesn't silently lose targets.
 */

import { createHash } from 'node:crypto';
import { atOnce, type Clock, endsStep, errorText, inSlices, Pace, type Steps } from '../../lib/base/index.ts';
import { parseJson } from '../../lib/config/index.ts';
import { isValidLabelName, Labels } from '../../lib/model/index.ts';
import { BadTargetsError } from './errors.ts';
import { addressLabel, type TargetGroup } from './target_group.ts';
import { type ListedGroup, parseYamlGroups, yamlGroupSteps } from './yaml_groups.ts';

type Syntax = 'json' | 'yaml';

/** The groups of a file or URL, with the digest of their text. */
export interface GroupList {
  readonly digest: string;
  readonly groups: readonly TargetGroup[];
}

interface ListOrigin {
  /** The path or URL, and the name of the label that gets it. */
  readonly source: string;
  readonly label: string;
  readonly syntax: Syntax;
  /** Most texts are the one before. */
  readonly last: GroupList | undefined;
}

/** A long list takes seconds, so it is read in slices. Rejects with BadTargetsError. */
export async function readGroupList(
  text: string,
  { source, label, syntax, last }: ListOrigin,
  clock: Clock,
): Promise<GroupList> {
  const digest = createHash('sha256').update(text).digest('hex');
  if (last?.digest === digest) return last;
  const groups: TargetGroup[] = [];
  const steps = listSteps(text, syntax, ({ targets, labels }, index) => {
    groups[index] = {
      source: `${source}:${index}`,
      targets,
      labels: Labels.fromRecord({ ...labels, [label]: source }),
    };
  });
  await inSlices(steps, new Pace(clock, new AbortController().signal));
  return { digest, groups };
}

/** Throws BadTargetsError. */
export function parseGroupList(text: string, syntax: Syntax): ListedGroup[] {
  const groups: ListedGroup[] = [];
  atOnce(
    listSteps(text, syntax, (group, index) => {
      groups[index] = group;
    }),
  );
  return groups;
}

type TakeGroup = (group: ListedGroup, index: number) => void;

function* listSteps(text: string, syntax: Syntax, take: TakeGroup): Steps<void> {
  let count = 0;
  function* read(list: string, isPiece: boolean): Steps<void> {
    const next = (group: ListedGroup): void => take(group, count++);
    if (syntax === 'json') yield* jsonSteps(list, next);
    else (isPiece ? yield* yamlGroupSteps(list) : parseYamlGroups(list)).forEach(next);
  }
  try {
    for (const piece of piecesOf(text, syntax)) {
      if (count > 0) yield;
      yield* read(piece, true);
    }
  } catch {
    // Only the whole text has the anchors of other pieces, and the true place of an error.
    count = 0;
    yield* read(text, false);
  }
}

const pieceLength = 16_384;

/** Cuts a list into shorter ones. A cut inside a string or a nested value leaves a piece that does not parse. */
function* piecesOf(text: string, syntax: Syntax): Generator<string> {
  const [between, open, close] =
    syntax === 'json' ? [/(?<=\})\s*,(?=\s*\{)/g, '[', ']'] : [/\n(?=- )/g, '', '\n'];
  const hasDocuments = syntax === 'yaml' && /\n(---|\.\.\.)/.test(text.slice(text.search(/^- /m)));
  for (let from = 0; ; from = between.lastIndex) {
    between.lastIndex = from + pieceLength;
    const cut = hasDocuments ? null : between.exec(text);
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
