/** Digests of a configuration's parts, equal on nodes that keep the same files at different paths, and their comparison. */

import { hash } from 'node:crypto';
import { dirname, resolve } from 'node:path';
import { parseDocument } from 'yaml';
import type { AlertmanagerConfig } from '../../alerts/alertmanager/index.ts';
import { groupsById, type RuleGroupConfig } from '../../alerts/rules/index.ts';
import { digestOf, hasHiddenSecrets } from '../../lib/config/index.ts';
import type { Access } from '../../server/access/index.ts';
import type { PrometheusConfig } from './config.ts';

const namesShownMax = 15;
const aliasesMax = 10_000;

type PartKind = 'rule groups' | 'scrape jobs' | 'sections' | 'files';
export type ConfigSummary = readonly (readonly [kind: PartKind, name: string, digest: string])[];

/** None but the fingerprint depends on a secret. */
export interface Digests {
  /** Without the settings that are each node's own. */
  readonly summary: ConfigSummary;
  /** With them. */
  readonly fullSummary: ConfigSummary;
  /** Identifies the version: `summary` with the secrets. It must not leave the node until it is hashed with a key. */
  readonly fingerprint: string;
}

type Values = Record<string, unknown>;
/** `shownYaml` is the text of `file` without its secrets. */
type ValuesOf = (shownYaml: string, file: string) => Values;

/** The file's values, without layout or comments, and with paths below its directory made relative. */
function parseValues(yaml: string, file: string): Values {
  const directory = `${resolve(dirname(file))}/`;
  const reviver = (_: unknown, value: unknown): unknown =>
    typeof value === 'string' && value.startsWith(directory) ? value.slice(directory.length) : value;
  try {
    return (
      parseDocument(yaml, { merge: true, uniqueKeys: false, logLevel: 'silent' }).toJS({
        reviver,
        maxAliasCount: aliasesMax,
      }) ?? {}
    );
  } catch {
    // The configuration reader accepts more than this parser; such a file is compared as text.
    return { text: yaml };
  }
}

const isMap = (value: unknown): value is Values =>
  typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;

/** Users choose the keys of these maps. */
const freeMap = /labels$|^(?:params|details|headers|fields|attributes|payload)$/;

/** Hides which certificate, credential file or log each setting names. */
function withoutPaths(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutPaths);
  if (!isMap(value)) return value;
  const entries = Object.entries(value).map(([key, item]) => {
    if (key.endsWith('_file') && typeof item === 'string') return [key, item !== ''];
    return [key, freeMap.test(key) ? item : withoutPaths(item)];
  });
  return Object.fromEntries(entries);
}

/** Removes the setting at `path`, and the sections that are empty without it. */
function without(values: Values, [key = '', ...below]: readonly string[]): Values {
  const { [key]: item, ...others } = values;
  if (below.length === 0) return others;
  const rest = isMap(item) ? without(item, below) : {};
  return Object.keys(rest).length === 0 ? others : { ...values, [key]: rest };
}

/** See `withVersions` for those that a node also keeps when it runs another node's files. */
const localSettings = [['runtime'], ['storage', 'tsdb', 'retention'], ['templates']];

/** `written` has the files' texts by absolute path. */
function digestsOf(
  summarize: (valuesOf: ValuesOf) => ConfigSummary,
  main: string,
  written: Readonly<Record<string, string>>,
): Digests {
  // Parsing a large file again is slow.
  const [parsed, shared] = [new Map<string, Values>(), new Map<string, Values>()];
  const all = (yaml: string): Values => parsed.getOrInsertComputed(yaml, () => parseValues(yaml, main));
  const sharedOf = (yaml: string): Values =>
    shared.getOrInsertComputed(yaml, () => localSettings.reduce(without, withoutPaths(all(yaml)) as Values));
  const withSecrets = summarize((yaml, file) =>
    sharedOf((hasHiddenSecrets(yaml) && written[resolve(file)]) || yaml),
  );
  return {
    summary: summarize(sharedOf),
    fullSummary: summarize(all),
    fingerprint: hash('sha256', JSON.stringify(withSecrets.toSorted())),
  };
}

export function prometheusDigests(
  main: string,
  { shownYaml, jobPlaces }: Pick<PrometheusConfig, 'shownYaml' | 'jobPlaces'>,
  ruleGroups: readonly RuleGroupConfig[],
  written: Readonly<Record<string, string>>,
): Digests {
  const groups = [...groupsById(ruleGroups)].map(
    ([id, { file, ...group }]) => ['rule groups', id.replace(/^;/, ''), digestOf(group)] as const,
  );
  const summarize = (valuesOf: ValuesOf): ConfigSummary => {
    const sections = new Map(Object.entries(valuesOf(shownYaml, main)));
    const jobsByFile = new Map([[main, sections.get('scrape_configs')]]);
    const jobs = Array.from(jobPlaces, ([name, { file, index, shownYaml: yaml }]) => {
      const ofFile = jobsByFile.getOrInsertComputed(file, () => valuesOf(yaml, file)['scrape_configs']);
      return [
        'scrape jobs',
        name,
        digestOf((ofFile as readonly unknown[] | undefined)?.[index] ?? ''),
      ] as const;
    });
    for (const name of ['scrape_configs', 'scrape_config_files', 'rule_files']) sections.delete(name);
    return [
      ...groups,
      ...jobs,
      ...[...sections].map(([name, text]) => ['sections', name, digestOf(text)] as const),
    ];
  };
  return digestsOf(summarize, main, written);
}

export function alertmanagerDigests(
  main: string,
  { shownYaml, templateFiles }: Pick<AlertmanagerConfig, 'templateFiles'> & { readonly shownYaml: string },
  written: Readonly<Record<string, string>>,
): Digests {
  const templates = (templateFiles ?? []).map(({ text }) => text);
  const summarize = (valuesOf: ValuesOf): ConfigSummary => [
    ['files', 'alertmanager.yml', digestOf(valuesOf(shownYaml, main))],
    ...(templates.length > 0 ? [['files', 'notification templates', digestOf(templates)] as const] : []),
  ];
  return digestsOf(summarize, main, written);
}

export function accessSummary(access: Access | undefined): ConfigSummary {
  if (access === undefined) return [];
  const { anonymous, users, oidc, teams } = access;
  return [
    [
      'files',
      'access file',
      digestOf([anonymous, users, oidc && { ...oidc, clientSecretFile: '' }, ...teams]),
    ],
  ];
}

export function listed(names: readonly string[]): string {
  const more = names.length > namesShownMax ? ` and ${names.length - namesShownMax} more` : '';
  return names.slice(0, namesShownMax).join(', ') + more;
}

function consequence(kind: PartKind, isOwnerLacking: boolean): string {
  if (kind === 'rule groups') return isOwnerLacking ? ' and are not running' : ' and stop if they move there';
  return kind === 'scrape jobs' ? ', so their targets placed there are not scraped' : '';
}

/** One clause for each way in which the nodes differ; none when they agree. With `ownerOfGroup`, it says what does not run. */
export function differences(
  summaries: ReadonlyMap<string, ConfigSummary>,
  ownerOfGroup?: (id: string) => string | undefined,
): string[] {
  const nodes = [...summaries.keys()].sort();
  const parts = [...summaries].flatMap(([node, summary]) =>
    summary.map(([kind, name, digest]) => ({ node, kind, name, digest })),
  );
  const findings = [...Map.groupBy(parts, ({ kind, name }) => `${kind}\n${name}`).values()].flatMap(
    (same) => {
      const { kind, name } = same[0] as (typeof parts)[number];
      const lacking = nodes.filter((node) => !same.some((part) => part.node === node));
      if (lacking.length > 0) {
        const owner = ownerOfGroup?.(name.includes(';') ? name : `;${name}`) ?? '';
        const effect = ownerOfGroup === undefined ? '' : consequence(kind, lacking.includes(owner));
        return [
          {
            kind,
            name,
            text: `are missing on ${listed(lacking)}${effect}`,
          },
        ];
      }
      const versions = [...Map.groupBy(same, ({ digest }) => digest).values()].map((each) =>
        listed(each.map(({ node }) => node).sort()),
      );
      return versions.length > 1
        ? [{ kind, name, text: `differ between ${versions.sort().join(' and ')}` }]
        : [];
    },
  );
  return [...Map.groupBy(findings, ({ kind, text }) => kind + text).values()].map(
    (alike) => `${alike[0]?.kind} [${listed(alike.map(({ name }) => name))}] ${alike[0]?.text}`,
  );
}
