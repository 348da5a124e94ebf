/** The form of a configuration that leaves the process, without the values of secret fields. */
import type { Node, Scalar } from 'yaml';
import type { ScalarNode, YamlNode } from './document.ts';
import { isNullScalar } from './scalar_value.ts';
import { loadYaml } from './yaml_syntax.ts';

const hidden = '<secret>';
/** The user information of a URL ends at the last `@` before the path, so both name and password may contain one. */
const urlPassword = /(\w:\/\/[^\s/:]*:)[^\s/]*@/g;

export const hasHiddenSecrets = (shownYaml: string): boolean =>
  shownYaml.includes(hidden) || shownYaml.includes('xxxxx@');

/**
 * Renders the parsed document for the status APIs. Comments, later documents and overridden merge keys are not part of it,
 * so they cannot leak. Aliases are expanded; decoding has already bounded their number.
 */
export function renderYaml(root: YamlNode | undefined, secrets: readonly ScalarNode[]): string {
  if (root === undefined) return '';
  const yaml = loadYaml();
  const secretNodes = new Set(secrets);
  const scalar = (node: ScalarNode): Scalar => {
    if (isNullScalar(node)) return new yaml.Scalar('null');
    if (secretNodes.has(node) && node.text !== '') return new yaml.Scalar(hidden);
    const shown = new yaml.Scalar(node.text.replace(urlPassword, '$1xxxxx@'));
    if (!node.plain && !node.text.includes('\n')) shown.type = 'QUOTE_DOUBLE';
    if (node.tag.startsWith('!!')) shown.tag = `tag:yaml.org,2002:${node.tag.slice(2)}`;
    return shown;
  };
  const convert = (node: YamlNode): Node => {
    if (node.kind === 'scalar') return scalar(node);
    if (node.kind === 'list') return Object.assign(new yaml.YAMLSeq(), { items: node.items.map(convert) });
    const items = node.entries.map(({ key, value }) => new yaml.Pair(scalar(key), convert(value)));
    return Object.assign(new yaml.YAMLMap(), { items });
  };
  return yaml.stringify(convert(root), { schema: 'failsafe', lineWidth: 0, indentSeq: false });
}
