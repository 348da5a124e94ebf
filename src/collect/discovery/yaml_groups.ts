/** Target groups in YAML. The parser cannot pause, so it gets a long list of addresses in runs. */
import { InputBudget, type Steps } from '../../lib/base/index.ts';
import { ConfigError, decodeYaml } from '../../lib/config/index.ts';
import { Labels } from '../../lib/model/index.ts';
import { staticGroups } from './config/basic.ts';
import { BadTargetsError } from './errors.ts';
import { addressLabel } from './target_group.ts';

export interface ListedGroup {
  readonly targets: Labels[];
  readonly labels: Record<string, string>;
}

/** 200 items of a block sequence, and of a flow sequence. */
const blockRun = /^( +)- .+\r?\n(?:\1- .+\r?\n){199}(?=\1- )/gm;
const flowRun = /(?<=[[,])(?:[^,[\]{}#]+,){200}/g;
const mark = 'torchring-run-';
const wholeLengthMax = 32_768;
/** The parser's tokens and nodes take this much memory. */
const bytesPerCharacter = 250;

/** Throws BadTargetsError or InputLimitError. */
export function parseYamlGroups(text: string): ListedGroup[] {
  new InputBudget('a list with a mistake or an anchor, or one of its groups,').take(
    bytesPerCharacter * text.length,
  );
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

/** Each run is replaced by one marked item. If this throws, a run may have been no list of targets, and `parseYamlGroups` decides. */
export function* yamlGroupSteps(text: string): Steps<ListedGroup[]> {
  if (text.length <= wholeLengthMax || text.includes(mark)) return parseYamlGroups(text);
  const runs = new Map<string, string>();
  const marked = (list: string): string => {
    const name = `${mark}${runs.size}`;
    runs.set(name, `- targets:${list}`);
    return name;
  };
  const outline = text
    .replace(blockRun, (run, indent: string) => `${indent}- ${marked(`\n${run}`)}\n`)
    .replace(flowRun, (run) => `${marked(` [${run.trimStart()}]`)},`);
  const unused = new Set(runs.keys());
  const groups: ListedGroup[] = [];
  for (const { targets: items, labels } of parseYamlGroups(outline)) {
    const targets: Labels[] = [];
    for (const item of items) {
      const address = item.get(addressLabel) ?? '';
      const run = runs.get(address);
      unused.delete(address);
      targets.push(...(run === undefined ? [item] : parseYamlGroups(run).flatMap((group) => group.targets)));
      yield;
    }
    groups.push({ targets, labels });
  }
  if (unused.size > 0) throw new BadTargetsError('a long list is not one of targets');
  return groups;
}
