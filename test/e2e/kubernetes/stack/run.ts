/**
 * `npm test -- stack [--replicas 1|2 | --shards 2]`: takes over kube-prometheus-stack on a Kubernetes node, as its guide says.
 *
 * Beside the variables of ../on_node.ts:
 * - TORCHRING_STACK_CHART: the directory or archive of the stack's chart.
 * - TORCHRING_STACK_IMAGES: the images of the operator, its config reloader, Prometheus and Alertmanager, separated by spaces, for a
 *   cluster that cannot pull them.
 * - TORCHRING_STACK_VALUES: a file of values, if those images do not have the chart's default names.
 */
import { runOnNode } from '../on_node.ts';

if (!process.env['TORCHRING_STACK_CHART'])
  throw new Error('Set TORCHRING_STACK_CHART; see test/e2e/kubernetes/stack/run.ts');
runOnNode(
  'test/e2e/kubernetes/stack/takeover.ts',
  process.env['TORCHRING_STACK_IMAGES']?.match(/\S+/g) ?? [],
);
