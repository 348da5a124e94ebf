// From texts given on the command line or in the environment to typed flags. The command line wins over the
// environment, the environment over the default.

import { errorText } from '../../lib/base/index.ts';
import { agentOverrides, hasServerData } from './agent_flags.ts';
import { portsInRange } from './cluster_flags.ts';
import { parseSwitch } from './flag_parsers.ts';
import type { FlagSpec } from './flag_spec.ts';
import { environmentName, flagTable, flagText } from './flag_table.ts';
import type { NodeFlags, ParsedNodeFlags } from './flags.ts';
import { ignoredFlags } from './ignored_flags.ts';
import { podOverrides } from './kubernetes_flags.ts';
import { unknownVariables } from './variables.ts';

/** Texts by flag name: several where a flag was given several times; `true`/`false` for switches. */
export type GivenFlags = ReadonlyMap<string, readonly string[]>;
export type Environment = Readonly<Record<string, string | undefined>>;

/** A value that a flag does not take, or a file that is not there. The message names the flag. */
export class FlagError extends Error {}

interface Resolved<T> {
  readonly value: T;
  readonly given: boolean;
}

/** Throws FlagError. `isReadable` says whether a file can be read. */
export function resolveNodeFlags(
  given: GivenFlags,
  environment: Environment,
  isReadable: (path: string) => boolean,
): ParsedNodeFlags {
  checkVariables(environment);
  const values: Partial<Record<keyof NodeFlags, NodeFlags[keyof NodeFlags]>> = {};
  const flagTexts: Record<string, string> = {};
  const notYetEffective: string[] = [];
  const missing: string[] = [];
  const givenNames = new Set<string>();
  let hasClusterFlags = false;
  for (const [key, spec] of Object.entries(flagTable) as [keyof NodeFlags, FlagSpec<unknown>][]) {
    const initial = spec.derived?.(values) ?? spec.initial;
    const { value, given: isGiven } = resolve({ ...spec, initial }, given, environment);
    if (spec.isFile === true && typeof value === 'string' && value !== '' && !isReadable(value)) {
      missing.push(`--${spec.name}: cannot read ${value}${isGiven ? '' : ' (the default; give another)'}`);
    }
    const known = value as NodeFlags[keyof NodeFlags];
    values[key] = known;
    if (isGiven) givenNames.add(spec.name);
    hasClusterFlags ||=
      isGiven && value !== '' && spec.name.startsWith('cluster.') && key !== 'clusterInsecure';
    flagTexts[spec.name] = flagText(key, known);
    const notYet = spec.notYet?.(value);
    if (notYet !== undefined) notYetEffective.push(`--${spec.name}=${flagTexts[spec.name]}: ${notYet}`);
  }
  const [firstMissing] = missing;
  if (firstMissing !== undefined) throw new FlagError(firstMissing);
  // Every key of the table was visited, and each spec's parse gives its key's type.
  const flags = withPod(values as unknown as NodeFlags, givenNames, flagTexts);
  const isInPod = flags.kubernetesPod !== '';
  hasClusterFlags ||= isInPod;
  const ignoredInPod: string[] = [];
  for (const name of Object.keys(ignoredFlags).filter((each) => given.has(each)))
    (isInPod ? ignoredInPod : notYetEffective).push(
      `--${name}: accepted for compatibility with Prometheus, but has no effect`,
    );
  checkTlsFiles(flags);
  if (flags.clusterTlsServerName !== '' && flags.clusterTlsCertFile === '')
    throw new FlagError('--cluster.tls-server-name requires --cluster.tls-cert-file');
  const ports = portsInRange(flags.clusterWorkerPorts).length;
  if (ports > 0 && ports < flags.workers)
    notYetEffective.push(
      `--workers=${flags.workers}: --cluster.worker-ports=${flags.clusterWorkerPorts} allows only ${ports}; widen the range`,
    );
  const effective = withMode(flags, givenNames, isReadable);
  return { ...effective, givenNames, flagTexts, hasClusterFlags, notYetEffective, ignoredInPod };
}

/** A misspelt variable could be the one that turns on access control. */
function checkVariables(environment: Environment): void {
  const unknown = unknownVariables(environment);
  if (unknown.length > 0) throw new FlagError(unknown.join('\n'));
}

/** Also updates `flagTexts`. */
function withPod(flags: NodeFlags, given: ReadonlySet<string>, flagTexts: Record<string, string>): NodeFlags {
  if (flags.kubernetesPod === '') return flags;
  const overrides = podOverrides(flags.kubernetesPod);
  for (const key of Object.keys(overrides) as (keyof typeof overrides)[]) {
    const { name } = flagTable[key];
    if (given.has(name))
      throw new FlagError(
        `--${name} cannot be used with --kubernetes.pod, which takes it from the StatefulSet`,
      );
    flagTexts[name] = flagText(key, overrides[key]);
  }
  return { ...flags, ...overrides };
}

/** A flag of the other mode would keep samples for another time than the operator believes. */
function withMode(
  flags: NodeFlags,
  given: ReadonlySet<string>,
  isReadable: (path: string) => boolean,
): NodeFlags {
  const agentOnly = [...given].find((name) => name.startsWith('storage.agent.'));
  if (!flags.isAgent && agentOnly !== undefined)
    throw new FlagError(`--${agentOnly} can only be used with --agent`);
  if (!flags.isAgent) return flags;
  const agent = { ...flags, ...agentOverrides(flags, given) };
  if (hasServerData(agent.storagePath, isReadable))
    throw new FlagError(
      `--agent cannot be used on ${agent.storagePath}, because it holds a server's data, which an agent would delete. Remove --agent, or set --storage.agent.path to an empty directory`,
    );
  if (given.has('storage.tsdb.retention.time')) {
    throw new FlagError(
      '--storage.tsdb.retention.time cannot be used with --agent; use --storage.agent.retention.max-time',
    );
  }
  if (flags.bucketUrl !== '') throw new FlagError('--storage.bucket.url cannot be used with --agent');
  if (flags.takeOverUrls.length > 0)
    throw new FlagError(
      '--take-over cannot be used with --agent, which keeps no history and evaluates no rules',
    );
  return agent;
}

/** With one of the files missing, nodes would communicate unencrypted without the operator knowing. */
function checkTlsFiles({ clusterTlsCertFile, clusterTlsKeyFile, clusterTlsCaFile }: NodeFlags): void {
  const count = [clusterTlsCertFile, clusterTlsKeyFile, clusterTlsCaFile].filter(
    (file) => file !== '',
  ).length;
  if (count % 3 === 0) return;
  throw new FlagError(
    '--cluster.tls-cert-file, --cluster.tls-key-file and --cluster.tls-ca-file must be set together',
  );
}

function resolve<T>(spec: FlagSpec<T>, given: GivenFlags, environment: Environment): Resolved<T> {
  const cli = given.get(spec.name);
  if (cli !== undefined) return { value: parseTexts(spec, cli, `--${spec.name}`), given: true };
  const variable = environmentName(spec.name);
  const text = environment[variable];
  if (text === undefined || (text === '' && spec.initial !== ''))
    return { value: spec.initial, given: false };
  const texts = spec.repeatable === true ? text.split(',').map((part) => part.trim()) : [text];
  return { value: parseTexts(spec, texts, variable), given: true };
}

function parseTexts<T>(spec: FlagSpec<T>, texts: readonly string[], source: string): T {
  const parsed = texts.map((text) => {
    try {
      return spec.parse(text);
    } catch (error) {
      throw new FlagError(`${source}: bad value ${JSON.stringify(text)}: ${errorText(error)}`);
    }
  });
  const last = parsed.at(-1);
  if (last === undefined) return spec.initial;
  // A repeatable flag's parse gives a list with what one text says.
  return spec.repeatable === true ? (parsed.flat() as T) : last;
}

/** Whether a flag is a switch, which takes no value. */
function isSwitch(name: string): boolean {
  const spec = Object.values(flagTable).find((candidate) => candidate.name === name);
  return spec === undefined ? ignoredFlags[name] === true : spec.value === undefined;
}

/**
 * Flags as Go programs take them, rewritten for an ordinary parser: one dash before a long name, and
 * `--switch=false`.
 */
export function normalizeArguments(words: readonly string[]): readonly string[] {
  const end = words.indexOf('--');
  const flags = end < 0 ? words : words.slice(0, end);
  return [...flags.map(normalizeWord), ...(end < 0 ? [] : words.slice(end))];
}

function normalizeWord(word: string): string {
  const dashed = /^-[a-z][a-z.-]/.test(word) ? `-${word}` : word;
  const found = /^--([a-z.-]+)=(.*)$/s.exec(dashed);
  const [, name = '', text = ''] = found ?? [];
  if (found === null || !isSwitch(name)) return dashed;
  return parseSwitch(text) ? `--${name}` : `--no-${name}`;
}
