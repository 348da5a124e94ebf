/** A configuration as Prometheus prints it: with its defaults, and with durations, sizes and paths in their final form. */
import { DecodeContext, type DecodeOptions, type Decoder, decodeNode, Scope } from './decoder.ts';
import { parseYaml, type YamlNode } from './document.ts';
import { isNullScalar } from './scalar_value.ts';
import { loadYaml } from './yaml_syntax.ts';

export type Values = Record<string, unknown>;

/** Prometheus leaves out most fields that are false, but not these. */
const printedIfFalse = new Set([
  'enable_http2',
  'insecure_skip_verify',
  'own_namespace',
  'track_timestamps_staleness',
]);

const isTexts = (value: unknown): boolean =>
  Array.isArray(value) && value.length > 0 && value.every((item) => typeof item === 'string');

/** The field's entry, whose value is undefined if Prometheus leaves it out. No entry means that it stays as written. */
export function printField(
  { yaml, decoder, initial }: { yaml: string; decoder: Decoder<unknown>; initial: unknown },
  value: unknown,
): [name: string, printed: unknown][] {
  if (value === undefined) return [];
  if (!value && value === decoder.zero && value === initial && !printedIfFalse.has(yaml))
    return [[yaml, undefined]];
  if (decoder.print !== undefined) return [[yaml, decoder.print(value)]];
  return typeof value === 'string' || isTexts(value) ? [[yaml, value]] : [];
}

/** Every scalar is a text, and fields that are null are left out. */
function writtenValues(node: YamlNode): unknown {
  if (node.kind === 'scalar') return isNullScalar(node) ? undefined : node.text;
  if (node.kind === 'list') return node.items.map(writtenValues);
  return Object.fromEntries(node.entries.map(({ key, value }) => [key.text, writtenValues(value)]));
}

function setAt(root: Values, segments: readonly (string | number)[], value: unknown): void {
  let parent = root;
  for (const segment of segments.slice(0, -1)) {
    if (parent[segment] === undefined && value === undefined) return;
    parent[segment] ??= {};
    parent = parent[segment] as Values;
  }
  parent[segments.at(-1) ?? ''] = value;
}

/**
 * Decodes the `shownYaml` of a valid file again, so the result cannot contain a secret. Problems are ignored, because only
 * a placeholder for a secret can cause one.
 */
export function effectiveValues(
  shownYaml: string,
  decoder: Decoder<unknown>,
  options: DecodeOptions,
): Values {
  const { root, nodes } = parseYaml(shownYaml);
  const map: YamlNode = root?.kind === 'map' ? root : { kind: 'map', line: 1, column: 1, entries: [] };
  const values = writtenValues(map) as Values;
  const context = new DecodeContext(options, nodes);
  context.onPrinted = (scope, value) => setAt(values, scope.segments(), value);
  decodeNode(decoder, map, new Scope(context));
  return values;
}

/** Quotes the texts that Go's YAML library would read as something else, such as `on` and `007`. */
export const printYaml = (values: Values): string =>
  loadYaml().stringify(values, {
    version: '1.1',
    aliasDuplicateObjects: false,
    lineWidth: 0,
    indentSeq: false,
  });
