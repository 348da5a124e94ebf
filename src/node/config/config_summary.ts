/** Digests of a configuration's parts, equal on nodes that keep the same files at different paths, and their comparison. */

import { dirname, resolve } from 'node:path';
import { parseDocument } from 'yaml';
import type { AlertmanagerConfig } from '../../alerts/alertmanager/index.ts';
import { groupsById, type RuleGroupConfig } from '../../alerts/rules/index.ts';
import { digestOf, hasHiddenSecrets } from '../../lib/config/index.ts';
import type { Access } from '../../server/access/index.ts';
import type { PrometheusConfig } from './config.ts';

const namesShownMax = 15;
const aliasesMax = 10_000;

type PartKind =
  | 'rule groups'
  | 'scrape jobs'
  | 'sections'
  | 'files'
  | `secrets of ${'scrape jobs' | 'sections' | 'files'}`
  | 'target files of scrape jobs';
export type ConfigSummary = readonly (readonly [kind: PartKind, name: string, digest: string])[];

type Paths = { readonly prometheus: string; readonly alertmanager: string };
type Prometheus = Pick<PrometheusConfig, 'shownYaml' | 'jobPlaces'>;
type Alertmanager = (Pick<AlertmanagerConfig, 'templateFiles'> & { readonly shownYaml: string }) | undefined;

/** The file's values, without layout or comments, and with paths below its directory made relative. */
function valuesOf(yaml: string, file: string): Record<string, unknown> {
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

const accessDigest = ({ anonymous, users, oidc, teams }: Access): string =>
  digestOf([anonymous, users, oidc && { ...oidc, clientSecretFile: '' }, ...teams]);

/** Works on the YAML that the API shows, so that no digest depends on a secret. */
export function summarize(
  paths: Paths,
  prometheus: Prometheus,
  ruleGroups: readonly RuleGroupConfig[],
  alertmanager: Alertmanager,
  access?: Access,
): ConfigSummary {
  const sections = new Map(Object.entries(valuesOf(prometheus.shownYaml, paths.prometheus)));
  const jobsByFile = new Map([[paths.prometheus, sections.get('scrape_configs')]]);
  const jobs = Array.from(prometheus.jobPlaces, ([name, { file, index, shownYaml }]) => {
    if (!jobsByFile.has(file)) jobsByFile.set(file, valuesOf(shownYaml, paths.prometheus)['scrape_configs']);
    const job = (jobsByFile.get(file) as readonly unknown[] | undefined)?.[index];
    return ['scrape jobs', name, digestOf(job ?? '')] as const;
  });
  for (const name of ['scrape_configs', 'scrape_config_files', 'rule_files']) sections.delete(name);
  const files = alertmanager === undefined ? [] : [valuesOf(alertmanager.shownYaml, paths.alertmanager)];
  const templates = (alertmanager?.templateFiles ?? []).map(({ text }) => text);
  return [
    ...[...groupsById(ruleGroups)].map(
      ([id, { file, ...group }]) => ['rule groups', id.replace(/^;/, ''), digestOf(group)] as const,
    ),
    ...jobs,
    ...[...sections].map(([name, text]) => ['sections', name, digestOf(text)] as const),
    ...files.map((text) => ['files', 'alertmanager.yml', digestOf(text)] as const),
    ...(access === undefined ? [] : [['files', 'access file', accessDigest(access)] as const]),
    ...(templates.length > 0 ? [['files', 'notification templates', digestOf(templates)] as const] : []),
  ].sort();
}

/**
 * Digests of the jobs, sections and alertmanager.yml including their secrets, keyed by `KIND/NAME`. They must
 * not leave the node until they are hashed with a key. `written` has the files' texts by path.
 */
export function secretDigestsOf(
  paths: Paths,
  prometheus: Prometheus,
  alertmanager: Alertmanager,
  written: ReadonlyMap<string, string>,
): Map<string, string> {
  // Parsing a large file again is slow.
  const unmasked = (shownYaml: string, file: string): string =>
    (hasHiddenSecrets(shownYaml) && written.get(file)) || '';
  const texts = new Map<string, string>();
  const places = Array.from(prometheus.jobPlaces, ([name, place]) => {
    if (!texts.has(place.file)) texts.set(place.file, unmasked(place.shownYaml, place.file));
    return [name, { ...place, shownYaml: texts.get(place.file) ?? '' }] as const;
  });
  const summary = summarize(
    paths,
    { shownYaml: unmasked(prometheus.shownYaml, paths.prometheus), jobPlaces: new Map(places) },
    [],
    alertmanager && { templateFiles: [], shownYaml: written.get(paths.alertmanager) ?? '' },
  );
  return new Map(summary.map(([kind, name, digest]) => [`${kind}/${name}`, digest]));
}

export function listed(names: readonly string[]): string {
  const more = names.length > namesShownMax ? ` and ${names.length - namesShownMax} more` : '';
  return names.slice(0, namesShownMax).join(', ') + more;
}

function consequence(kind: PartKind, isOwnerLacking: boolean): string {
  if (kind === 'rule groups') return isOwnerLacking ? ' and are not running' : ' and stop if they move there';
  return kind === 'scrape jobs' ? ', so their targets placed there are not scraped' : '';
}

/** One clause for each way in which the nodes differ; none when they agree. */
export function differences(
  summaries: ReadonlyMap<string, ConfigSummary>,
  ownerOfGroup: (id: string) => string | undefined,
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
        const owner = ownerOfGroup(name.includes(';') ? name : `;${name}`) ?? '';
        return [
          {
            kind,
            name,
            text: `are missing on ${listed(lacking)}${consequence(kind, lacking.includes(owner))}`,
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
