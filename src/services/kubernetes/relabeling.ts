/** Builds the entries of `relabel_configs`. */
import { quoteMeta } from '../../lib/model/index.ts';
import type { Json, Spec } from './spec.ts';

export type LabeledKind = 'pod' | 'service' | 'ingress';

const sanitized = (name: string): string => name.replaceAll(/[^a-zA-Z0-9_]/g, '_');

export const meta = (name: string): string => `__meta_kubernetes_${sanitized(name)}`;

export const copy = (from: string, to: string): Json => ({ source_labels: [from], target_label: to });

export const set = (label: string, value: string): Json => ({ target_label: label, replacement: value });

export const filter = (action: 'keep' | 'drop', labels: string[], regex: string): Json => ({
  action,
  source_labels: labels,
  regex,
});

/** Copies a label of the Kubernetes object to the target, unless it is empty. */
export function copyObjectLabel(kind: LabeledKind, name: string, to: string = sanitized(name)): Json {
  return { ...copy(meta(`${kind}_label_${name}`), to), regex: '(.+)' };
}

/** Keeps the targets whose object matches a Kubernetes label selector. */
export function selectorFilters(kind: LabeledKind, selector: Spec): Json[] {
  const present = (key: string): string => meta(`${kind}_labelpresent_${key}`);
  const byValue = (action: 'keep' | 'drop', key: string, values: string[]): Json =>
    filter(action, [meta(`${kind}_label_${key}`), present(key)], `(${values.map(quoteMeta).join('|')});true`);
  const labels = Object.entries(selector.stringMap('matchLabels'));
  const expressions = selector.objects('matchExpressions').map((expression) => {
    const key = expression.requiredString('key');
    const operator = expression.requiredString('operator');
    const values = expression.strings('values');
    if (operator === 'Exists') return filter('keep', [present(key)], 'true');
    if (operator === 'DoesNotExist') return filter('drop', [present(key)], 'true');
    if (operator !== 'In' && operator !== 'NotIn') {
      throw expression.error('operator', 'must be In, NotIn, Exists or DoesNotExist');
    }
    if (values.length === 0) throw expression.error('values', `must not be empty for ${operator}`);
    return byValue(operator === 'In' ? 'keep' : 'drop', key, values);
  });
  // Ignoring a misspelled field would select everything.
  const [unknown] = selector.unread();
  if (unknown !== undefined) throw new Error(`${unknown}: unknown field`);
  return [...labels.map(([key, value]) => byValue('keep', key, [value])), ...expressions];
}

/** The object's own relabeling rules. */
export function relabelings(spec: Spec, field: string): Json[] {
  return spec.objects(field).map((rule) => ({
    ...rule.snakeCased('sourceLabels', 'targetLabel', 'regex', 'modulus'),
    separator: rule.valueOrEmpty('separator'),
    replacement: rule.valueOrEmpty('replacement'),
    action: rule.string('action')?.toLowerCase(),
  }));
}
