/**
 * The rules API as Grafana needs it. Grafana shows a group of /api/v1/rules only if the ruler has it too, refuses a response with
 * a field that its version lacks, and saves a group without such fields. Other clients would try to delete the extra groups.
 */
import { isMap, isSeq, parseDocument, type YAMLMap } from 'yaml';
import { CodedError } from '../../../lib/base/index.ts';
import { formatDuration, type RuleAuthor } from '../../../lib/model/index.ts';
import type { Permit } from '../access.ts';
import type { Reply, RulesFilter } from '../backend.ts';
import type { RulePath, RulesBackend } from '../rules_backend.ts';

type Texts = Readonly<Record<string, string>>;

interface RuleDocument {
  readonly alert?: string | undefined;
  readonly record?: string | undefined;
  readonly expr: string;
  readonly labels?: Texts | undefined;
}

interface GroupDocument {
  readonly name: string;
  readonly interval?: string | undefined;
  readonly source_tenants?: readonly string[] | undefined;
  readonly labels?: Texts | undefined;
  readonly rules: readonly RuleDocument[];
}

interface Listed {
  readonly namespace: string;
  readonly document: GroupDocument;
}

/** A group of /api/v1/rules. Durations are in seconds. */
interface RunningGroup {
  readonly name: string;
  readonly file: string;
  readonly source?: 'operator' | 'api';
  readonly tenant?: string;
  readonly team?: string;
  readonly qualifier?: string;
  readonly interval: number;
  readonly rules: readonly {
    readonly type: 'alerting' | 'recording';
    readonly name: string;
    readonly query: string;
    readonly duration?: number;
    readonly keepFiringFor?: number;
    readonly labels?: Texts;
    readonly annotations?: Texts;
  }[];
}

export type RunningRules = (filter: RulesFilter, signal: AbortSignal) => Promise<Reply>;

const editableFields: readonly string[] = ['name', 'interval', 'rules'];

/** An instance serves one request. */
export class GrafanaRules {
  readonly #backend: () => RulesBackend;
  readonly #running: RunningRules;
  readonly #permit: Permit;
  readonly #signal: AbortSignal;

  constructor(backend: () => RulesBackend, running: RunningRules, permit: Permit, signal: AbortSignal) {
    this.#backend = backend;
    this.#running = running;
    this.#permit = permit;
    this.#signal = signal;
  }

  async list(path: RulePath): Promise<Listed[]> {
    const own = await this.#own(path);
    const others = path.group !== undefined && own.length > 0 ? [] : await this.#readOnly(path, own);
    return [
      ...own.map(({ namespace, document }) => ({ namespace, document: shown(document) })),
      ...others.map((group) => ({ namespace: group.file, document: documentOf(group) })),
    ];
  }

  /** Restores the fields that were hidden from Grafana to the group that it saves. Throws CodedError. */
  async complete(namespace: string, text: string): Promise<string> {
    // The package's search for repeated keys is quadratic. The backend reports them.
    const document = parseDocument(text, { version: '1.1', uniqueKeys: false });
    const rules = isMap(document.contents) && document.get('rules');
    // The backend reports the syntax error.
    if (document.errors.length > 0 || !isSeq(rules)) return text;
    const name = String(document.get('name'));
    const own = await this.#own({ namespace });
    const sent = rules.items.filter((rule) => isMap(rule));
    let stored = own.find((one) => one.document.name === name)?.document;
    if (stored === undefined) {
      const others = await this.#readOnly({ namespace }, own);
      refuse(others.find((group) => group.name === name) ?? others.find(({ source }) => source !== 'api'));
      // Grafana renames or moves a group by saving a copy and deleting the original.
      stored = (await this.#own({})).find((one) => hasRules(one.document, sent))?.document;
    }
    const hidden = Object.entries(stored ?? {}).filter(
      ([field, value]) => value !== undefined && !editableFields.includes(field) && !document.has(field),
    );
    if (stored === undefined || hidden.length === 0) return text;
    if (!document.has('labels')) for (const rule of sent) separateLabels(rule, stored);
    for (const [field, value] of hidden) document.set(field, value);
    return document.toString({ lineWidth: 0 });
  }

  /** Throws CodedError if a deletion would leave a group that Grafana shows under that path. */
  async assertDeletable(path: RulePath): Promise<void> {
    refuse((await this.#readOnly(path, await this.#own(path)))[0]);
  }

  #own(path: RulePath, author: RuleAuthor = this.#permit.author ?? {}): Promise<readonly Listed[]> {
    return this.#backend().list(author, path) as Promise<readonly Listed[]>;
  }

  /** The other groups and rules that /api/v1/rules shows to this caller. */
  async #readOnly({ namespace, group }: RulePath, own: readonly Listed[]): Promise<RunningGroup[]> {
    const { scope, consumer, author: { tenant, owners = [] } = {} } = this.#permit;
    const filter = {
      files: namespace === undefined ? [] : [namespace],
      ruleGroups: group === undefined ? [] : [group],
      ruleNames: [],
      match: [],
      excludeAlerts: true,
      scope,
      ...(consumer !== undefined && { consumer }),
    };
    const { data } = await this.#running(filter, this.#signal);
    const { groups } = JSON.parse(new TextDecoder().decode(data)) as { groups: RunningGroup[] };
    const keysOf = (all: readonly Listed[]): Set<string> =>
      new Set(all.map((one) => keyOf(one.namespace, one.document.name)));
    const [listed, stored] = [keysOf(own), keysOf(await this.#own({ namespace, group }, { tenant }))];
    return groups.filter((one) => {
      const key = keyOf(one.file, one.name);
      const isGone = one.qualifier
        ? owners.some(({ kind, name }) => kind === 'team' && name === one.team)
        : !stored.has(key);
      // A deleted group keeps running for a moment, and must not be listed.
      if (listed.has(key) || (one.source === 'api' && one.tenant === tenant && isGone)) return false;
      listed.add(key);
      return true;
    });
  }
}

const keyOf = (namespace: string, name: string): string => JSON.stringify([namespace, name]);

function refuse(group: RunningGroup | undefined): void {
  if (group === undefined) return;
  const reason = {
    file: `comes from the rule file ${group.file}; edit that file and reload`,
    operator: `comes from the Kubernetes object ${group.file}; edit that object`,
    api: 'belongs to another tenant or team, or to an editor with other selectors',
  }[group.source ?? 'file'];
  throw new CodedError('forbidden', `group "${group.name}" is read-only here, because it ${reason}`);
}

/** The group's labels are shown on each rule, as in /api/v1/rules, because Grafana pairs rules by their labels. */
function shown({ name, interval, source_tenants, labels, rules }: GroupDocument): GroupDocument {
  return {
    name,
    interval,
    source_tenants,
    rules: labels ? rules.map((rule) => ({ ...rule, labels: { ...labels, ...rule.labels } })) : rules,
  };
}

function documentOf({ name, interval, rules }: RunningGroup): GroupDocument {
  const duration = (seconds = 0): string | undefined =>
    seconds > 0 ? formatDuration(Math.round(seconds * 1000)) : undefined;
  return {
    name,
    interval: duration(interval),
    rules: rules.map((rule) => ({
      [rule.type === 'alerting' ? 'alert' : 'record']: rule.name,
      expr: rule.query,
      for: duration(rule.duration),
      keep_firing_for: duration(rule.keepFiringFor),
      labels: rule.labels,
      annotations: rule.annotations,
    })),
  };
}

const isNamed = (sent: YAMLMap, { alert, record }: RuleDocument): boolean =>
  String(sent.get('alert') ?? sent.get('record')) === (alert ?? record);

function hasRules({ rules }: GroupDocument, sent: readonly YAMLMap[]): boolean {
  return (
    rules.length === sent.length &&
    rules.every((rule) => sent.some((one) => isNamed(one, rule) && String(one.get('expr')) === rule.expr))
  );
}

/** Undoes `shown`. */
function separateLabels(sent: YAMLMap, { labels = {}, rules }: GroupDocument): void {
  const before = rules.find((rule) => isNamed(sent, rule));
  const own = sent.get('labels');
  for (const [name, value] of Object.entries(labels)) {
    if (isMap(own) && own.has(name)) {
      if (own.get(name) === value && before?.labels?.[name] !== value) own.delete(name);
    } else if (before !== undefined && before.labels?.[name] === undefined)
      throw new CodedError(
        'bad_data',
        `the label ${name} belongs to the whole group, so Grafana cannot remove it; use "torchring rules load"`,
      );
  }
}
