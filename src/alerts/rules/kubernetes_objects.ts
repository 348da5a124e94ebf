/** Accepts PrometheusRule and PrometheusServiceLevel objects as a rule file, alone or in the list that `kubectl get -o yaml` prints. */
import { type Decoder, decode, type MapNode, type YamlNode } from '../../lib/config/index.ts';
import { specAsSlothFile } from './slo/sloth_file.ts';

const { decodeNode, mapEntry } = decode;
const sloKind = 'PrometheusServiceLevel';

function textAt(node: YamlNode | undefined, key: string): string {
  const value = node?.kind === 'map' ? mapEntry(node, key) : undefined;
  return value?.kind === 'scalar' ? value.text : '';
}

const isObject = (node: YamlNode): node is MapNode =>
  textAt(node, 'apiVersion') !== '' && textAt(node, 'kind') !== '';

/** The groups of an object get the namespace `NAMESPACE/NAME`, or `NAME`, because their names are unique only within it. */
export function withObjects<T extends { readonly namespace: string }>(
  newDecoder: () => Decoder<T>,
): Decoder<readonly T[]> {
  const file = newDecoder();
  const decoder: Decoder<readonly T[]> = {
    zero: [],
    decode(node, scope) {
      if (!isObject(node)) return [file.decode(node, scope)];
      const kind = textAt(node, 'kind');
      const [metadata, spec, items] = ['metadata', 'spec', 'items'].map((key) => mapEntry(node, key));
      if (kind.endsWith('List') && items !== undefined)
        return decodeNode(decode.list(decoder), items, scope.child('items')).flat();
      const isKnown = kind === 'PrometheusRule' || kind === sloKind;
      if (!isKnown || spec === undefined) {
        const problem = isKnown
          ? 'the object has no spec'
          : `expected PrometheusRule or ${sloKind}, got ${kind}`;
        scope.child('kind').problem(mapEntry(node, 'kind') ?? node, problem);
        return [];
      }
      const namespace = [textAt(metadata, 'namespace'), textAt(metadata, 'name')].filter(Boolean).join('/');
      return [
        {
          ...decodeNode(newDecoder(), kind === sloKind ? specAsSlothFile(spec) : spec, scope.child('spec')),
          namespace,
        },
      ];
    },
  };
  return decoder;
}

/** Rejects a Kubernetes object with a single error at its `kind` field, unless it has SLOs. */
export function withoutObjects<T>(file: Decoder<T>): Decoder<T> {
  return {
    zero: file.zero,
    decode(node, scope) {
      if (!isObject(node)) return file.decode(node, scope);
      const spec = textAt(node, 'kind') === sloKind && mapEntry(node, 'spec');
      if (spec) return decodeNode(file, specAsSlothFile(spec), scope.child('spec'));
      const advice = 'keep only its spec, or load it with "torchring rules load"';
      scope
        .child('kind')
        .problem(mapEntry(node, 'kind') ?? node, `this is a Kubernetes object, not a rule file; ${advice}`);
      return file.zero;
    },
  };
}
