/** The labels of OTLP series: attributes, promoted attributes of the resource, `job` and `instance`, the scope's. */
import { compareBytes, Labels, metricNameLabel } from '../../../lib/model/index.ts';
import type { Attributes, OtlpScope } from './model.ts';
import { labelName, type NameRules } from './names.ts';

/** The label settings of the `otlp` configuration section. */
export interface LabelRules extends NameRules {
  readonly promoteAll: boolean;
  /** Attributes of the resource that are promoted, or with `promoteAll` those that are not. */
  readonly resourceAttributes: readonly string[];
  readonly promoteScope: boolean;
}

const serviceName = 'service.name';
const serviceNamespace = 'service.namespace';
const serviceInstance = 'service.instance.id';
const identifying: readonly string[] = [serviceNamespace, serviceName, serviceInstance];

const get = (attributes: Attributes, key: string): string | undefined =>
  attributes.find(([name]) => name === key)?.[1];

const byKey = (a: readonly [string, string], b: readonly [string, string]): number =>
  compareBytes(a[0], b[0]);

/** The labels `job` and `instance`, as far as a resource's attributes give them. */
export function targetOf(attributes: Attributes): ReadonlyMap<string, string> {
  const target = new Map<string, string>();
  const name = get(attributes, serviceName);
  const namespace = get(attributes, serviceNamespace);
  const instance = get(attributes, serviceInstance);
  if (name !== undefined) target.set('job', namespace === undefined ? name : `${namespace}/${name}`);
  if (instance !== undefined) target.set('instance', instance);
  return target;
}

/** What all series of a resource and a scope have in common. */
export class ResourceLabels {
  readonly #rules: LabelRules;
  readonly #attributes: Attributes;
  readonly #promoted: ReadonlyMap<string, string>;
  readonly #target: ReadonlyMap<string, string>;

  constructor(attributes: Attributes, rules: LabelRules) {
    this.#rules = rules;
    this.#attributes = attributes;
    const listed = new Set(rules.resourceAttributes);
    this.#promoted = new Map(
      attributes
        .filter(([key]) => listed.has(key) !== rules.promoteAll)
        .map(([key, value]) => [labelName(key, rules), value]),
    );
    this.#target = targetOf(attributes);
  }

  /** The labels of a data point, without the name. */
  ofPoint(attributes: Attributes, scope: OtlpScope | undefined): Map<string, string> {
    const labels = this.#joined(attributes);
    for (const [name, value] of this.#promoted) if (!labels.get(name)) labels.set(name, value);
    if (scope !== undefined && this.#rules.promoteScope && scope.name !== '') this.#addScope(labels, scope);
    return this.#withTarget(labels);
  }

  /** The labels of `target_info`, to which no attribute is promoted. Undefined if it would describe or identify nothing. */
  ofTarget(keepsIdentifying: boolean): Map<string, string> | undefined {
    const others = this.#attributes.filter(([key]) => !identifying.includes(key));
    const kept = keepsIdentifying ? this.#attributes : others;
    const labels = this.#withTarget(this.#joined(kept));
    return kept.length > 0 && (labels.get('job') || labels.get('instance')) ? labels : undefined;
  }

  /** Attributes whose names become the same are joined in the order of their keys. */
  #joined(attributes: Attributes): Map<string, string> {
    const labels = new Map<string, string>();
    for (const [key, value] of attributes.toSorted(byKey)) {
      const name = labelName(key, this.#rules);
      const known = labels.get(name);
      labels.set(name, known ? `${known};${value}` : value);
    }
    return labels;
  }

  #addScope(labels: Map<string, string>, scope: OtlpScope): void {
    for (const [key, value] of scope.attributes)
      if (value !== '') labels.set(labelName(`otel_scope_${key}`, this.#rules), value);
    labels.set('otel_scope_name', scope.name);
    labels.set('otel_scope_version', scope.version);
    labels.set('otel_scope_schema_url', scope.schemaUrl);
  }

  #withTarget(labels: Map<string, string>): Map<string, string> {
    for (const [name, value] of this.#target) if (value !== '') labels.set(name, value);
    return labels;
  }
}

/** The label set of one series. `extra` replaces an attribute of its name. Undefined when a name is missing or malformed. */
export function seriesLabels(
  base: ReadonlyMap<string, string>,
  name: string,
  extra?: readonly [string, string],
): Labels | undefined {
  if (name === '' || !name.isWellFormed()) return undefined;
  const labels = new Map(base);
  if (extra !== undefined) labels.set(extra[0], extra[1]);
  labels.set(metricNameLabel, name);
  for (const label of labels.keys()) if (label === '' || !label.isWellFormed()) return undefined;
  return Labels.fromPairs(labels);
}
