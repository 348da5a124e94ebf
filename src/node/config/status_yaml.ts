/** The text of /api/v1/status/config. */
import { parseDocument, Scalar } from 'yaml';
import type { PrometheusConfig } from './config_types.ts';

/**
 * Expands the variables in external labels, which a Thanos sidecar reads from here. `shownYaml` keeps them, because nodes
 * compare their files by it.
 */
export function statusYaml({ shownYaml, global }: PrometheusConfig): string {
  const labels = Object.entries(global.externalLabels);
  if (labels.length === 0 || !shownYaml.includes('$')) return shownYaml;
  const document = parseDocument(shownYaml, { schema: 'failsafe', uniqueKeys: false });
  for (const [name, value] of labels) {
    const node = document.getIn(['global', 'external_labels', name], true);
    if (node instanceof Scalar && String(node.value).includes('$'))
      Object.assign(node, { value, type: Scalar.QUOTE_DOUBLE });
  }
  return document.toString({ lineWidth: 0, indentSeq: false });
}
