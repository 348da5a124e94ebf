/** Checks a value against the keywords of JSON Schema that the OpenAPI files of Prometheus, Alertmanager and Torchring use. */
import assert from 'node:assert/strict';

export interface Schema {
  readonly $ref?: string;
  readonly allOf?: readonly Schema[];
  readonly anyOf?: readonly Schema[];
  readonly oneOf?: readonly Schema[];
  readonly type?: string | readonly string[];
  readonly format?: string;
  readonly enum?: readonly unknown[];
  readonly items?: Schema;
  readonly prefixItems?: readonly Schema[];
  readonly minItems?: number;
  readonly maxItems?: number;
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Schema>>;
  readonly additionalProperties?: Schema | boolean;
  /** In OpenAPI 2, a response has its schema in this field. */
  readonly schema?: Schema;
}

const formats: Readonly<Record<string, RegExp>> = {
  'date-time': /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/,
  uri: /^(\w+:|\/)/,
};

function resolve(document: object, reference: string): Schema {
  let found = document;
  for (const key of reference.split('/').slice(1)) found = Reflect.get(found, key) ?? assert.fail(reference);
  return found;
}

/** `at` names the value in the messages. */
export function* problemsOf(document: object, schema: Schema, value: unknown, at: string): Generator<string> {
  const referenced = schema.$ref && resolve(document, schema.$ref);
  for (const part of [referenced, schema.schema, ...(schema.allOf ?? [])])
    if (part) yield* problemsOf(document, part, value, at);
  const choices = (schema.anyOf ?? schema.oneOf)?.map(
    (one) => problemsOf(document, one, value, at).next().value,
  );
  if (choices?.includes(undefined) === false) yield `${at} fits no choice: ${choices.join('; ')}`;
  if (schema.type === undefined) return;
  const type = value === null ? 'null' : Array.isArray(value) ? 'array' : typeof value;
  const types = [schema.type].flat();
  if (!types.includes(type) && !(types.includes('integer') && Number.isInteger(value)))
    return yield `${at} is ${type}, not ${schema.type}`;
  if (schema.enum?.includes(value) === false || formats[schema.format ?? '']?.test(String(value)) === false)
    yield `${at} cannot be ${value}`;
  if (typeof value !== 'object' || value === null) return;
  const entries = Object.entries(value);
  if (entries.length < (schema.minItems ?? 0) || entries.length > (schema.maxItems ?? entries.length))
    yield `${at} has ${entries.length} items`;
  for (const key of schema.required ?? []) if (!(key in value)) yield `${at}.${key} is missing`;
  for (const [key, item] of entries) {
    const inner =
      schema.prefixItems?.[Number(key)] ??
      schema.items ??
      schema.properties?.[key] ??
      schema.additionalProperties;
    if (inner === false) yield `${at}.${key} is not described`;
    else if (typeof inner === 'object') yield* problemsOf(document, inner, item, `${at}.${key}`);
  }
}
