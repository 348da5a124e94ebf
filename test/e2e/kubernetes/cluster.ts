/** `npm test -- chart [--install-only]`: runs chart.ts on a Kubernetes node. on_node.ts describes the variables. */
import { runOnNode } from './on_node.ts';

runOnNode('test/e2e/kubernetes/chart.ts');
