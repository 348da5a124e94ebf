/** A remote write receiver on loopback that judges samples as Prometheus does, decoding with the generated messages. */
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { fromBinary } from '@bufbuild/protobuf';
import { RequestSchema } from '../../../proto/gen/io/prometheus/write/v2/types_pb.ts';
import { type WriteRequest, WriteRequestSchema } from '../../../proto/gen/prometheus/remote_pb.ts';
import { snappyUncompress } from '../../lib/base/index.ts';
import { Labels } from '../../lib/model/index.ts';

type Sample = readonly [series: string, timeMs: number];

export class TestReceiver {
  /** Timestamps by series, in the order of their arrival. */
  readonly stored: Map<string, number[]> = new Map();
  readonly requests: {
    readonly headers: IncomingHttpHeaders;
    readonly body: Uint8Array;
    readonly samples: number;
    readonly atMs: number;
  }[] = [];
  readonly metadata: WriteRequest['metadata'] = [];
  /** Responds in the receiver's place, unless it returns false. */
  intercept: ((response: ServerResponse) => unknown) | undefined;
  takesVersion2 = true;
  takesOutOfOrder = false;
  url = '';
  readonly #server = createServer(async (request, response) => {
    const body = await buffer(request).catch(() => undefined);
    if (body !== undefined) this.#receive(request.headers, body, response);
  });

  static async start(context: { after(run: () => void): void }): Promise<TestReceiver> {
    const receiver = new TestReceiver();
    const server = receiver.#server.listen(0, '127.0.0.1');
    context.after(() => server.close().closeAllConnections());
    await once(server, 'listening');
    receiver.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/write`;
    return receiver;
  }

  get count(): number {
    return [...this.stored.values()].reduce((sum, times) => sum + times.length, 0);
  }

  fail(status: number, headers: Record<string, string> = {}): void {
    this.intercept = (response) => response.writeHead(status, headers).end('no');
  }

  #receive(headers: IncomingHttpHeaders, body: Uint8Array, response: ServerResponse): void {
    const isVersion2 = this.takesVersion2 && headers['content-type']?.includes('write.v2') === true;
    const message = snappyUncompress(body, 1 << 28);
    const samples = isVersion2 ? samples2(message) : this.#samples1(message);
    this.requests.push({ headers, body, samples: samples.length, atMs: performance.now() });
    if (this.intercept !== undefined && this.intercept(response) !== false) return;
    const valid = samples.filter((sample) => this.#isValid(sample));
    if (isVersion2) response.setHeader('x-prometheus-remote-write-samples-written', valid.length);
    if (isVersion2 || valid.length === samples.length) for (const sample of valid) this.#store(sample);
    if (valid.length === samples.length) response.writeHead(204).end();
    else response.writeHead(400).end('out of order sample\n');
  }

  #isValid([series, timeMs]: Sample): boolean {
    return this.takesOutOfOrder || timeMs >= (this.stored.get(series)?.at(-1) ?? timeMs);
  }

  #store([series, timeMs]: Sample): void {
    const times = this.stored.get(series) ?? [];
    this.stored.set(series, times);
    if (this.#isValid([series, timeMs]) && !times.includes(timeMs)) times.push(timeMs);
  }

  #samples1(body: Uint8Array): Sample[] {
    const { timeseries, metadata } = fromBinary(WriteRequestSchema, body);
    this.metadata.push(...metadata);
    return timeseries.flatMap(({ labels, samples }) => {
      const series = Labels.fromSortedFlat(labels.flatMap(({ name, value }) => [name, value])).toString();
      return samples.map(({ timestamp }): Sample => [series, Number(timestamp)]);
    });
  }
}

function samples2(body: Uint8Array): Sample[] {
  const { symbols, timeseries } = fromBinary(RequestSchema, body);
  return timeseries.flatMap(({ labelsRefs, samples }) => {
    const series = Labels.fromSortedFlat(labelsRefs.map((ref) => symbols[ref] as string)).toString();
    return samples.map(({ timestamp }): Sample => [series, Number(timestamp)]);
  });
}
