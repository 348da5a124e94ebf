/** What turns the container `prometheus` into a node, for the switch and for a trial. */
import type { Json, Spec } from '../../../services/kubernetes/index.ts';

export interface NodeSettings {
  readonly image: string;
  /** In the pod. */
  readonly takeOverConfigFile: string | undefined;
}

/** How Prometheus serves HTTP. A node in its place does the same. */
export interface Endpoint {
  readonly hasTls: boolean;
  readonly routePrefix: string;
}

/** The operator's containers always listen on this port, whatever `portName` calls it. */
export const httpPort = 9090;

export const isPrometheus = (container: Spec): boolean => container.string('name') === 'prometheus';

export const pathOf = ({ routePrefix }: Endpoint): string =>
  routePrefix.replace(/^\/*/, '/').replace(/\/+$/, '');

/** `source` is the host of the Prometheus to import. Throws if the node could not verify its certificate. */
export function nodeVariables(source: string, endpoint: Endpoint, settings: NodeSettings): Json[] {
  const { takeOverConfigFile } = settings;
  if (endpoint.hasTls && takeOverConfigFile === undefined)
    throw new Error(
      'Prometheus serves TLS. Mount a file whose tls_config has its ca_file and server_name, and pass its path in the pod as --take-over.config.file',
    );
  const url = (host: string) =>
    `${endpoint.hasTls ? 'https' : 'http'}://${host}:${httpPort}${pathOf(endpoint)}`;
  return [
    { name: 'TORCHRING_TAKE_OVER', value: url(source) },
    ...(takeOverConfigFile ? [{ name: 'TORCHRING_TAKE_OVER_CONFIG_FILE', value: takeOverConfigFile }] : []),
    { name: 'TORCHRING_URL', value: url('localhost') },
  ];
}

/** The container's variables, with `added` first: a variable can only refer to earlier ones. */
export function withVariables(container: Spec, added: readonly Json[]): Json[] {
  const isAdded = (variable: Spec) => added.some(({ name }) => name === variable.string('name'));
  const kept = container.objects('env').filter((variable) => !isAdded(variable));
  return [...added, ...kept.map(({ json }) => json)];
}
