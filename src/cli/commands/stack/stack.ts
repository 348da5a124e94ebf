/** A team's release of kube-prometheus-stack: what runs, and the values that its next upgrade passes. */
import { type PodSpec, runsNode, Spec } from '../../../services/kubernetes/index.ts';
import { isPrometheus } from './container.ts';
import { type Inputs, onlyObject } from './inputs.ts';

export interface Stack {
  readonly metadata: Spec;
  /** That of the Prometheus object. */
  readonly spec: Spec;
  readonly values: Spec;
  /** `prometheus.prometheusSpec` of the values. */
  readonly wanted: Spec;
  /** The entry `prometheus` of the values' containers, or an empty one. */
  readonly container: Spec;
  /** Whether the stack is a dependency of the team's own chart, which nests its values. */
  readonly isNested: boolean;
  /** Whether the object runs Torchring already. */
  readonly hasSwitched: boolean;
  readonly replicas: number;
  readonly shards: number;
}

export const chartName = 'kube-prometheus-stack';

export function stackOf(inputs: Inputs): Stack {
  const object = onlyObject(inputs, 'Prometheus');
  if (inputs.values === undefined)
    throw new Error(
      'the input has no Helm values; pass your values files, or the output of "helm get values RELEASE -o yaml"',
    );
  const root = new Spec(inputs.values, 'values');
  const isNested = root.has(chartName);
  const values = isNested ? root.object(chartName) : root;
  const wanted = values.object('prometheus').object('prometheusSpec');
  const spec = object.object('spec');
  return {
    metadata: object.object('metadata'),
    spec,
    values,
    wanted,
    container: wanted.objects('containers').find(isPrometheus) ?? new Spec({}, 'container'),
    isNested,
    hasSwitched: runsNode({ containers: spec.objects('containers').map(({ json }) => json) } as PodSpec),
    replicas: spec.integer('replicas') ?? 1,
    shards: spec.integer('shards') ?? 1,
  };
}
