/** Reads Kubernetes objects and Helm values from files and standard input, as kubectl and Helm read them. */
import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import { isScalar, parseAllDocuments, stringify, type Tags } from 'yaml';
import { errorText } from '../../../lib/base/index.ts';
import { decodeFileText } from '../../../lib/config/index.ts';
import { isObject, type Json, Spec } from '../../../services/kubernetes/index.ts';

export interface Inputs {
  readonly objects: readonly Json[];
  /** All documents that are no Kubernetes objects, merged in their order. Undefined if there is none. */
  readonly values: Json | undefined;
}

/** Go's YAML has the booleans and octal numbers of YAML 1.1, but keeps dates and `12:30` as strings. */
const withoutTimes = (tags: Tags): Tags =>
  tags.filter((tag) => typeof tag === 'string' || !(tag.format === 'TIME' || tag.tag.endsWith(':timestamp')));

async function documentsOf(file: string): Promise<Json[]> {
  try {
    const text = decodeFileText(await (file === '-' ? buffer(process.stdin) : readFile(file)));
    const options = { version: '1.1', uniqueKeys: false, customTags: withoutTimes } as const;
    return parseAllDocuments(text, options).flatMap((document) => {
      const { errors, contents } = document;
      if (errors[0] !== undefined) throw new Error(errors[0].message.replace(/:\n.*/s, ''));
      // A failed command prints nothing, and `helm get values` prints `null` for a release without values.
      if (contents === null || (isScalar(contents) && contents.source === '')) return [];
      const value: unknown = document.toJS() ?? {};
      if (isObject(value)) return [value];
      throw new Error('expected a Kubernetes object or Helm values');
    });
  } catch (cause) {
    throw new Error(`${file === '-' ? 'standard input' : file}: ${errorText(cause)}`, { cause });
  }
}

/** Helm merges maps, and replaces everything else. */
function merged(base: Json, later: Json): Json {
  const entries = Object.entries(later).map(([key, value]) => {
    const earlier = base[key];
    return [key, isObject(earlier) && isObject(value) ? merged(earlier, value) : value];
  });
  return { ...base, ...Object.fromEntries(entries) };
}

export async function readInputs(files: readonly string[]): Promise<Inputs> {
  const documents = (await Promise.all(files.map(documentsOf))).flat();
  const { objects = [], values } = Object.groupBy(documents, (document) =>
    'apiVersion' in document && 'kind' in document ? 'objects' : 'values',
  );
  return {
    objects: objects.flatMap((object) =>
      Array.isArray(object['items']) ? object['items'].filter(isObject) : [object],
    ),
    values: values?.reduce(merged),
  };
}

/** Throws unless there is exactly one object of the kind. */
export function onlyObject({ objects }: Inputs, kind: string): Spec {
  const found = objects.filter((object) => object['kind'] === kind);
  if (found.length === 1) return new Spec(found[0], kind);
  const others = [...new Set(objects.map((object) => object['kind']))].filter((other) => other !== kind);
  throw new Error(
    `expected one ${kind} object, but the input has ${found.length || others.join(', ') || 'none'}; ` +
      `pass the output of "kubectl get ${kind.toLowerCase()} NAME -o yaml"`,
  );
}

export const yamlOf = (value: Json): string =>
  stringify(value, { version: '1.1', lineWidth: 0, aliasDuplicateObjects: false });
