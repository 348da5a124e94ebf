/** Access to the release `kps` in the namespace `monitoring`, from the Kubernetes node. */
import { execFile } from 'node:child_process';
import { isDeepStrictEqual, parseArgs, promisify } from 'node:util';
import { until } from '../../../../src/lib/base/testing/until.ts';

export const options: { replicas?: string; shards: string } = parseArgs({
  options: { replicas: { type: 'string' }, shards: { type: 'string', default: '1' } },
  allowPositionals: true,
}).values;

/** With the chart's default names, a label of a second shard's pods is too long for Kubernetes. */
export const hasShortNames: boolean = options.shards !== '1';
export const prometheusName: string = `kps-kube-prometheus-stack${hasShortNames ? '' : '-prometheus'}`;
export const statefulSet: string = `prometheus-${prometheusName}`;
/** The `routePrefix` of the team whose release is installed. */
export const served = { prefix: '' };
export const serviceUrl = (): string =>
  `http://kps-kube-prometheus-stack-prometheus.monitoring.svc.cluster.local:9090${served.prefix}`;
export const alertmanagerUrl =
  'http://kps-kube-prometheus-stack-alertmanager.monitoring.svc.cluster.local:9093';
/** A rollout replaces four pods in turn. */
const waitMs = 600_000;

async function run(program: string, words: readonly string[], input?: object | string): Promise<string> {
  const running = promisify(execFile)(program, ['-n', 'monitoring', ...words], {
    timeout: waitMs,
    maxBuffer: 1 << 26,
  });
  running.child.stdin?.end(typeof input === 'object' ? JSON.stringify(input) : input);
  return (await running).stdout;
}

export const kubectl = (...words: string[]): Promise<string> => run('kubectl', words);
export const kubectlWith = (input: object | string, ...words: string[]): Promise<string> =>
  run('kubectl', [...words, '-f-'], input);
export const field = (resource: string, path: string): Promise<string> =>
  kubectl('get', resource, `-o=jsonpath={${path}}`);
export const podUrl = async (pod: string): Promise<string> =>
  `http://${await field(`pod/${pod}`, '.status.podIP')}:9090${served.prefix}`;
export const helm = (...words: string[]): Promise<string> => run('helm', words);

/** `words` come after the team's values. */
export function upgrade(values: object, ...words: string[]): Promise<string> {
  const { TORCHRING_STACK_CHART: chart = '', TORCHRING_STACK_VALUES: images } = process.env;
  return run(
    'helm',
    ['upgrade', '--install', 'kps', chart, ...(images ? ['-f', images] : []), '-f-', ...words],
    values,
  );
}

/** Uses a new connection, so that the Service chooses a pod for each request. */
export const request = (url: string, init: RequestInit = {}): Promise<Response> =>
  fetch(url, {
    ...init,
    headers: { connection: 'close', ...init.headers },
    signal: AbortSignal.timeout(60_000),
  });

/** The 503 of a Prometheus that is shutting down. Torchring never sends its header. */
export class PrometheusStoppingError extends Error {}

export async function api<T>(path: string, base: string = serviceUrl()): Promise<T> {
  const response = await request(`${base}/api/v1/${path}`);
  if (response.headers.get('x-prometheus-stopping') === 'true')
    throw new PrometheusStoppingError(`${path}: Prometheus is stopping`);
  if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`);
  return ((await response.json()) as { data: T }).data;
}

export interface Series {
  readonly metric: Readonly<Record<string, string>>;
  readonly values: readonly [number, string][];
}

/** The raw samples of the last hour before `timeMs`. */
export async function samplesOf(
  selector: string,
  timeMs: number = Date.now(),
  base?: string,
): Promise<Series[]> {
  const parameters = new URLSearchParams({ query: `${selector}[1h]`, time: String(timeMs / 1000) });
  const { result } = await api<{ result: Series[] }>(`query?${parameters}`, base);
  return result.sort((a, b) => JSON.stringify(a.metric).localeCompare(JSON.stringify(b.metric)));
}

export async function expectEqual(what: string, read: () => unknown, expected: unknown): Promise<void> {
  const look = async (): Promise<true> => {
    const actual = await read();
    if (isDeepStrictEqual(actual, expected)) return true;
    throw new Error(JSON.stringify(actual));
  };
  await until(what, look, { withinMs: waitMs, intervalMs: 2_000 });
}

/** Waits until `count` pods are ready and run `program`, and the StatefulSets have no others. */
export function untilRolledOut(count: number, program: 'prometheus' | 'torchring'): Promise<void> {
  const path =
    '{range .items[*]}{.status.conditions[?(@.type=="Ready")].status} {.metadata.deletionTimestamp}{.spec.containers[0].env[0].name},{end}';
  const pod = program === 'torchring' ? 'True TORCHRING_KUBERNETES_POD,' : 'True ,';
  const read = () =>
    kubectl('get', 'pods', `-l=operator.prometheus.io/name=${prometheusName}`, `-o=jsonpath=${path}`);
  return expectEqual(`${count} ready pods run ${program}`, read, pod.repeat(count));
}
