/** Typed access to the JSON of a custom resource, whose definition may not validate anything. */

export type Json = Record<string, unknown>;

export const isObject = (value: unknown): value is Json =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

export const snakeCase = (field: string): string => field.replaceAll(/[A-Z]+/g, '_$&').toLowerCase();

/** One JSON object. Accessors throw an error with the field's path, and record which fields were read. */
export class Spec {
  readonly #value: Json;
  readonly #path: string;
  readonly #read = new Set<string>();
  readonly #children = new Map<string, Spec>();

  constructor(value: unknown, path: string) {
    const object = value ?? {};
    if (!isObject(object)) throw new Error(`${path}: expected an object`);
    this.#value = object;
    this.#path = path;
  }

  error(field: string, message: string): Error {
    return new Error(`${this.#path}.${field}: ${message}`);
  }

  get json(): Json {
    return this.#value;
  }

  fields(): string[] {
    return Object.keys(this.#value);
  }

  /** The unchecked value. Null and the empty string count as absent, as they do for the operator. */
  value(field: string): unknown {
    const value = this.valueOrEmpty(field);
    return value === '' ? undefined : value;
  }

  valueOrEmpty(field: string): unknown {
    this.#read.add(field);
    return this.#value[field] ?? undefined;
  }

  has(field: string): boolean {
    return this.value(field) !== undefined;
  }

  string(field: string): string | undefined {
    const value = this.value(field);
    if (value === undefined || typeof value === 'string') return value;
    throw this.error(field, 'expected a string');
  }

  requiredString(field: string): string {
    const value = this.string(field);
    if (value === undefined) throw this.error(field, 'is required');
    return value;
  }

  boolean(field: string): boolean | undefined {
    const value = this.value(field);
    if (value === undefined || typeof value === 'boolean') return value;
    throw this.error(field, 'expected true or false');
  }

  integer(field: string): number | undefined {
    const value = this.value(field);
    if (value === undefined || Number.isInteger(value)) return value as number | undefined;
    throw this.error(field, 'expected a whole number');
  }

  strings(field: string): string[] {
    const items = this.#list(field);
    if (items.every((item) => typeof item === 'string')) return items;
    throw this.error(field, 'expected a list of strings');
  }

  stringMap(field: string): Record<string, string> {
    const map = this.object(field);
    return Object.fromEntries(map.fields().map((key) => [key, map.string(key) ?? '']));
  }

  /** An absent object reads as an empty one. */
  object(field: string): Spec {
    return this.#child(field, this.value(field));
  }

  objects(field: string): Spec[] {
    return this.#list(field).map((item, index) => this.#child(`${field}[${index}]`, item));
  }

  /** The fields under their snake_case names, unchecked: the configuration decoders validate them. */
  snakeCased(...fields: string[]): Json {
    return Object.fromEntries(fields.map((field) => [snakeCase(field), this.value(field)]));
  }

  /** The paths of all fields that no accessor has read, and that therefore have no effect. */
  unread(): string[] {
    const own = this.fields().filter((field) => !this.#read.has(field));
    const nested = [...this.#children.values()].flatMap((child) => child.unread());
    return [...own.map((field) => `${this.#path}.${field}`), ...nested];
  }

  #list(field: string): unknown[] {
    const value = this.value(field) ?? [];
    if (Array.isArray(value)) return value;
    throw this.error(field, 'expected a list');
  }

  #child(step: string, value: unknown): Spec {
    const child = this.#children.get(step) ?? new Spec(value, `${this.#path}.${step}`);
    this.#children.set(step, child);
    return child;
  }
}

/** Names become parts of API paths, so they must not contain a separator. */
export const isObjectName = (name: string): boolean => /^[a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?$/.test(name);
