/** `--metric-labels-allowlist`, and the `kube_*_labels` families that it enables. */
import { type Family, info, type StateObject, sanitized } from './family.ts';

/** Parses `pods=[app,team],nodes=[*]`. The resource `*` stands for all that are not named. */
export function parseAllowlist(text: string, plurals: readonly string[]): Map<string, string[]> {
  const entries = text.replaceAll(' ', '').split(/(?<=\]),/);
  return new Map(
    entries.filter(Boolean).map((entry) => {
      const [, plural = '', names = ''] = /^([^=]+)=\[([^[\]]*)\]$/.exec(entry) ?? [];
      if (plural === '') throw new Error(`expected RESOURCE=[LABEL,...], got "${entry}"`);
      if (plural !== '*' && !plurals.includes(plural)) throw new Error(`unknown resource "${plural}"`);
      return [plural, names.split(',').filter(Boolean)];
    }),
  );
}

const labelName = (key: string): string =>
  `label_${sanitized(key)
    .replaceAll(/([a-z0-9])([A-Z])/g, '$1_$2')
    .toLowerCase()}`;

function matches(pattern: string, key: string): boolean {
  const [prefix = '', suffix] = pattern.split('*');
  return suffix === undefined
    ? key === pattern
    : key.startsWith(prefix) && key.slice(prefix.length).endsWith(suffix);
}

export const labelsFamily = (patterns: readonly string[]): Family<StateObject> => [
  'The allowed Kubernetes labels of the object.',
  ({ metadata: { labels = {} } }) => {
    const keys = Object.keys(labels).filter((key) => patterns.some((pattern) => matches(pattern, key)));
    const entries = [...Map.groupBy(keys.sort(), labelName)].flatMap(([name, same]) =>
      same.map((key, i) => [same.length > 1 ? `${name}_conflict${i + 1}` : name, labels[key]]),
    );
    return info(Object.fromEntries(entries));
  },
];
