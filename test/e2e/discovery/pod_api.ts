/** The list and watch calls of a Kubernetes API server that has only pods. */
import type { ServerResponse } from 'node:http';
import type { ProviderHandler, ProviderRequest } from './provider.ts';

export class PodApi {
  readonly requests: ProviderRequest[] = [];
  readonly watches: Set<ServerResponse> = new Set();
  readonly pods: Map<string, object> = new Map();
  readonly #events: string[] = [];

  readonly handle: ProviderHandler = (request, response) => {
    const { query } = request;
    this.requests.push(request);
    if (query.has('sendInitialEvents')) return void response.writeHead(422).end();
    if (query.has('watch')) {
      response.writeHead(200, { 'content-type': 'application/json' }).flushHeaders();
      for (const line of this.#events.slice(Number(query.get('resourceVersion')))) response.write(line);
      this.watches.add(response.on('close', () => this.watches.delete(response)));
      return undefined;
    }
    const from = Number(query.get('continue'));
    const to = from + Number(query.get('limit') ?? this.pods.size);
    const metadata = {
      resourceVersion: String(this.#events.length),
      continue: to < this.pods.size ? String(to) : '',
    };
    return { apiVersion: 'v1', kind: 'PodList', metadata, items: [...this.pods.values()].slice(from, to) };
  };

  put(name: string, port = 1, labels: Record<string, string> = {}): void {
    const pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: {
        name,
        namespace: 'default',
        uid: name,
        labels,
        resourceVersion: String(this.#events.length + 1),
      },
      spec: {
        nodeName: 'node',
        containers: [
          { name: 'app', image: 'app:1', ports: [{ name: 'metrics', containerPort: port, protocol: 'TCP' }] },
        ],
      },
      status: {
        phase: 'Running',
        podIP: '127.0.0.1',
        hostIP: '127.0.0.1',
        conditions: [{ type: 'Ready', status: 'True' }],
      },
    };
    this.emit(this.pods.has(name) ? 'MODIFIED' : 'ADDED', pod);
    this.pods.set(name, pod);
  }

  emit(type: string, object: object): void {
    const line = `${JSON.stringify({ type, object })}\n`;
    this.#events.push(line);
    for (const watch of this.watches) watch.write(line);
  }
}
