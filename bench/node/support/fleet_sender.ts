/** Sends the counters of many equal instances by remote write. One encoded request is patched for all, so it costs little. */
import { Agent, request } from 'node:http';
import { text } from 'node:stream/consumers';
import { ProtoWriter } from '../../../src/formats/remote/index.ts';
import { snappyCompress } from '../../../src/lib/base/index.ts';

const metrics = [...'abcdefghij'];
const seriesPerMetric = 100;
export const seriesPerInstance: number = metrics.length * seriesPerMetric;
/** Prometheus sends 2,000 samples in a request. */
const instancesPerRequest = 2;
const exemplarsPerInstance = 20;
const requestsAtOnce = 4;
const headers = { 'content-encoding': 'snappy', 'content-type': 'application/x-protobuf' };
const agent = new Agent({ keepAlive: true });

function writeLabel(writer: ProtoWriter, name: string, value: string): number {
  const start = writer.open(0x0a);
  writer.text(0x0a, name);
  writer.text(0x12, value);
  writer.close(start);
  return writer.length;
}

/**
 * A request, and the end offsets of each series' instance, job and value. A series stays below 128 bytes, so
 * its length prefix is one byte and the offsets do not shift.
 */
function template(timeMs: number, hasExemplars: boolean) {
  const writer = new ProtoWriter();
  const writePoint = (valueTag: number, timeTag: number): number => {
    writer.varint(valueTag);
    writer.double(0);
    const end = writer.length;
    writer.varint(timeTag);
    writer.int64(timeMs);
    return end;
  };
  const ends = Array.from({ length: instancesPerRequest * seriesPerInstance }, (_, i) => {
    const series = writer.open(0x0a);
    writeLabel(writer, '__name__', metrics[Math.floor(i / seriesPerMetric) % metrics.length] as string);
    const instance = writeLabel(writer, 'instance', 'host-0000');
    const job = writeLabel(writer, 'job', 'job-0');
    writeLabel(writer, 'path', `/api/${i % seriesPerMetric}`);
    const sample = writer.open(0x12);
    const value = writePoint(0x09, 0x10);
    writer.close(sample);
    if (hasExemplars && i % seriesPerInstance < exemplarsPerInstance) {
      const exemplar = writer.open(0x1a);
      writeLabel(writer, 'trace', `${i}`);
      writePoint(0x11, 0x18);
      writer.close(exemplar);
    }
    writer.close(series);
    return { instance, job, value };
  });
  return { bytes: writer.finish(), ends };
}

/** One sample of each series. Every series of `a` grows twice as fast as its partner in `b`. */
export async function sendRound(
  url: string,
  instances: number,
  round: number,
  timeMs: number,
  hasExemplars: boolean,
): Promise<void> {
  const { bytes, ends } = template(timeMs, hasExemplars);
  const view = new DataView(bytes.buffer);
  const fill = (place: number, instance: number): void => {
    const name = Buffer.from(instance.toString(16).padStart(4, '0')).readInt32BE();
    for (let i = 0; i < seriesPerInstance; i++) {
      const end = ends[place * seriesPerInstance + i] as (typeof ends)[number];
      const pace = 1 + ((instance + (i % seriesPerMetric)) % 97);
      const count = 1000 + round * pace + ((round * round * 31 + instance) % pace);
      view.setInt32(end.instance - 4, name);
      view.setUint8(end.job - 1, 0x30 + (instance % 10));
      view.setFloat64(end.value - 8, i < seriesPerMetric ? 2 * count : count, true);
    }
  };
  let next = 0;
  const sendRest = async (): Promise<void> => {
    while (next < instances) {
      for (let place = 0; place < instancesPerRequest; place++) fill(place, next++);
      await post(`${url}/api/v1/write`, snappyCompress(bytes));
    }
  };
  await Promise.all(Array.from({ length: requestsAtOnce }, sendRest));
}

function post(url: string, body: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    const sent = request(url, { method: 'POST', headers, agent }, (response) => {
      const status = response.statusCode ?? 0;
      if (status < 300) response.on('end', resolve).resume();
      else text(response).then((reason) => reject(new Error(`${url}: ${status} ${reason}`)), reject);
    });
    sent.on('error', reject).end(body);
  });
}
