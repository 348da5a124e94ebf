/** Reads the YAML that a team sends: refuses fields that are not allowed, and takes the secrets out. */
import {
  decode,
  decodeYaml,
  type MapNode,
  type ScalarNode,
  type Scope,
  type YamlNode,
} from '../../../lib/config/index.ts';
import { allowedFields, type Shape } from './allowed_fields.ts';
import { isPlaceholder, placeholderOf, type Secrets, storedPlaceholder } from './secrets.ts';

/** With aliases expanded. A value counts at least as much as its stored form, so that a backup of it fits too. */
const charactersMax = 64 * 1024;
const urlPassword = /\w:\/\/[^\s/:]*:[^\s/]*@/;

export const postedFile = 'alertmanager_config';

export class PostedConfig {
  /** As JSON, with placeholders. */
  readonly config: object;
  readonly secrets: Record<string, string> = {};
  /** The stored secrets that it refers to by their placeholders. */
  readonly kept: Set<string> = new Set();
  readonly #lines = new Map<string, number>();
  readonly #salt: string;
  readonly #stored: Secrets;
  #characters = 0;

  /** Throws ConfigError. */
  constructor(text: string, salt: string, stored: Secrets) {
    this.#salt = salt;
    this.#stored = stored;
    const read = (node: YamlNode, scope: Scope): object => {
      const config = this.#read(node, scope, allowedFields);
      if (this.#characters > charactersMax)
        scope.problem(node, `the configuration has more than ${charactersMax} characters`);
      return config as object;
    };
    this.config = decodeYaml(text, { zero: {}, decode: read }, { file: postedFile }).value;
  }

  /** The line of the field, or of its closest parent that is written. */
  lineOf(field: string): number {
    for (let end = field.length; end > 0; end--) {
      const line = this.#lines.get(field.slice(0, end));
      if (line !== undefined) return line;
    }
    return 1;
  }

  #read(node: YamlNode, scope: Scope, shape: Shape): unknown {
    this.#characters += 2 + (node.kind === 'scalar' ? Math.max('false'.length, node.text.length) : 0);
    if (this.#characters > charactersMax) return null;
    this.#lines.set(scope.path(), node.line);
    if (node.kind === 'list') return node.items.map((item, i) => this.#read(item, scope.child(i), shape));
    return node.kind === 'map' ? this.#map(node, scope, shape) : this.#scalar(node, scope, shape);
  }

  #map({ entries }: MapNode, scope: Scope, shape: Shape): object {
    const fields = new Map<string, Shape>(typeof shape === 'object' ? Object.entries(shape) : []);
    const allowed = fields.size > 0 ? `allowed here: ${[...fields.keys()].join(', ')}` : 'expected a value';
    // Go's clients write out some fields that nobody has set, such as `proxy_url: null`.
    const isUnset = ({ key, value }: MapNode['entries'][number]): boolean =>
      fields.size > 0 &&
      !fields.has(key.text) &&
      /^proxy_url$|_file$/.test(key.text) &&
      value.kind === 'scalar' &&
      (value.text === '' || (value.plain && value.text === 'null'));
    const read = entries
      .filter((entry) => !isUnset(entry))
      .map(({ key, value }) => {
        this.#characters += key.text.length;
        const inner = shape === 'data' ? shape : (fields.get(key.text) ?? fields.get('*'));
        if (inner === undefined)
          scope.child(key.text).problem(key, `a team cannot set this field; ${allowed}`);
        return [key.text, inner && this.#read(value, scope.child(key.text), inner)];
      });
    return Object.fromEntries(read);
  }

  #scalar(node: ScalarNode, scope: Scope, shape: Shape): unknown {
    const text = decode.decodeNode(decode.optional(decode.string), node, scope);
    if (text === undefined || text === '') return text ?? null;
    if (shape === 'switch') return decode.bool.decode(node, scope);
    if (isPlaceholder(storedPlaceholder(text))) return this.#keep(storedPlaceholder(text), node, scope);
    if (shape === 'secret' || urlPassword.test(text)) {
      const placeholder = placeholderOf(this.#salt, scope.path(), text);
      this.secrets[placeholder] = text;
      this.#characters += Math.max(0, placeholder.length - text.length);
      return placeholder;
    }
    const isLiteral = text === 'true' || text === 'false' || JSON.stringify(Number(text)) === text;
    return node.plain && isLiteral ? JSON.parse(text) : text;
  }

  #keep(placeholder: string, node: ScalarNode, scope: Scope): string {
    const secret = this.#stored[placeholder];
    // In another field, such as a title, the secret would be sent in the clear.
    if (secret === undefined || placeholderOf(this.#salt, scope.path(), secret) !== placeholder)
      scope.problem(node, `${node.text} is not a stored secret of this field; enter the secret itself`);
    else {
      this.secrets[placeholder] = secret;
      this.kept.add(secret);
    }
    return placeholder;
  }
}
