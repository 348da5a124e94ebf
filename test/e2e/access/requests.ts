/** Requests as one of the users. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { TestContext } from 'node:test';
import { encodeRemoteWrite } from '../../../src/formats/remote/testing/encode_write.ts';
import { waitMs } from '../../../src/lib/base/testing/until.ts';
import { Labels, WriteBatchBuilder } from '../../../src/lib/model/index.ts';
import type { TestNode } from '../../harness/node.ts';

export type Headers = Record<string, string>;

export type LabelSet = Record<string, string>;

type Sent = Promise<{ status: number; text: string }>;

export async function send(node: TestNode, path: string, headers: Headers, init: RequestInit = {}): Sent {
  const response = await fetch(node.url + path, {
    ...init,
    headers,
    redirect: 'manual',
    signal: AbortSignal.timeout(waitMs),
  });
  return { status: response.status, text: await response.text() };
}

export const postJson = (node: TestNode, path: string, headers: Headers, body: unknown): Sent =>
  send(
    node,
    path,
    { ...headers, 'content-type': 'application/json' },
    { method: 'POST', body: JSON.stringify(body) },
  );

export const silence = (matchers: LabelSet, more: object = {}): object => ({
  matchers: Object.entries(matchers).map(([name, value]) => ({ name, value, isRegex: value.includes('|') })),
  startsAt: new Date(),
  endsAt: new Date(Date.now() + 3_600_000),
  createdBy: 'somebody else',
  comment: 'test',
  ...more,
});

export const silences = '/alertmanager/api/v2/silences';

/** Writes one sample to each of `count` series. */
export function writeMetric(node: TestNode, headers: Headers, metric: string, count: number): Sent {
  const builder = new WriteBatchBuilder();
  for (let i = 0; i < count; i++)
    builder.add(Labels.fromRecord({ __name__: metric, job: 'app', instance: `${i}` }), Date.now(), 1);
  return send(node, '/api/v1/write', headers, { method: 'POST', body: encodeRemoteWrite(builder.finish()) });
}

/** A remote write 1.0 request with metadata alone, as Prometheus sends it. */
export function writeHelp(node: TestNode, headers: Headers, metric: string, help: string): Sent {
  const field = (number: number, bytes: Iterable<number>) => [number * 8 + 2, [...bytes].length, ...bytes];
  const request = field(3, [...field(2, Buffer.from(metric)), ...field(4, Buffer.from(help))]);
  // A snappy block of one literal, of at most 60 bytes.
  const body = Uint8Array.of(request.length, (request.length - 1) * 4, ...request);
  return send(node, '/api/v1/write', headers, { method: 'POST', body });
}

export function otlp(name: string, labels: LabelSet, resource: LabelSet = {}): object {
  const attributesOf = (given: LabelSet) =>
    Object.entries(given).map(([key, stringValue]) => ({ key, value: { stringValue } }));
  const dataPoints = [{ attributes: attributesOf(labels), timeUnixNano: `${Date.now()}000000`, asDouble: 1 }];
  const scopeMetrics = [{ metrics: [{ name, gauge: { dataPoints } }] }];
  return { resourceMetrics: [{ resource: { attributes: attributesOf(resource) }, scopeMetrics }] };
}

/** A configuration in which `stalledQuery` waits, without using CPU, for a remote read that never responds. */
export async function stallingConfig(context: TestContext): Promise<string> {
  const server = createServer().listen(0, '127.0.0.1');
  context.after(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  return `remote_read: [{url: 'http://127.0.0.1:${port}', read_recent: true, remote_timeout: 5m, required_matchers: {job: archive}}]`;
}

export const stalledQuery: string = `/api/v1/query?${new URLSearchParams({ query: 'orders{job="archive"}' })}`;
