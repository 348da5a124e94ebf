/** Variations of remote writes, remote reads and forms, sent to the real Prometheus and to a node. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { compress } from 'snappyjs';
import type { Random } from '../../../../src/lib/base/index.ts';
import { freePorts } from '../../../../src/lib/base/testing/ports.ts';
import { startCluster, testDirectory } from '../../../harness/nodes.ts';
import { api } from '../compare.ts';
import { skipWithoutPeers, startReal } from '../programs.ts';
import {
  bytesOf,
  compareVariations,
  type Field,
  message,
  type Outcome,
  pick,
  variedBytes,
  variedProtobuf,
} from './variations.ts';

const timeMs = Math.floor(Date.now() / 1_000_000) * 1_000_000;

const sample = message(2, [1, 1.5], [2, BigInt(timeMs)]);

const writeRequest = (id: string): Field[] => [
  message(1, message(1, [1, '__name__'], [2, `write_${id}_m`]), message(1, [1, 'job'], [2, 'a']), sample),
  message(3, [1, 1n], [2, `write_${id}_m`], [4, 'Help']),
];
const writeRequest2 = (id: string): Field[] => [
  ...['', '__name__', `write2_${id}_m`, 'job', 'a', 'Help'].map((symbol): Field => [4, symbol]),
  message(5, [1, '\x01\x02\x03\x04'], sample, message(5, [1, 1n], [3, 5n])),
];
const readRequest: Field[] = [
  message(
    1,
    [1, 0n],
    [2, BigInt(timeMs)],
    message(3, [1, 2n], [2, '__name__'], [3, 'none.*']),
    message(4, [1, 9n]),
  ),
  [2, 0n],
];

const snappy = (body: string): Uint8Array<ArrayBuffer> => new Uint8Array(compress(bytesOf(body)));

/**
 * Prometheus drops such a series of remote write 1.0 silently, and finds nothing with such a matcher. We respond with 400,
 * so only the stored samples are compared.
 */
const invalidLabels = /^(a label|label name|the metric name is missing)|a matcher is not valid UTF-8/;

/** A query without a time runs at a different moment in each server. */
const withoutNow = (_: string, value: unknown): unknown =>
  typeof value === 'number' && Math.abs(value - Date.now() / 1000) < 600 ? 'now' : value;

/** The result is the samples of the metrics whose name begins with `prefix` and the ID of the case. */
const post =
  (path: string, type: string, prefix = 'none') =>
  async (url: string, body: string, id: string): Promise<Outcome> => {
    const isProtobuf = type.includes('protobuf');
    const response = await fetch(`${url}/api/v1/${path}`, {
      method: 'POST',
      headers: { 'content-type': type, ...(isProtobuf && { 'content-encoding': 'snappy' }) },
      body: isProtobuf ? snappy(body) : bytesOf(body),
    }).catch(() => Response.error());
    const text = await response.text();
    if (!response.ok && !invalidLabels.test(text)) return { isAccepted: false, result: text };
    if (path === 'query') return { isAccepted: true, result: JSON.parse(text, withoutNow).data };
    const query = `{__name__=~"${prefix}_${id}_.*"}[1s]`;
    const { data } = await api(url, 'query', { query, time: String(timeMs / 1000) });
    return { isAccepted: true, result: data };
  };

const forms = [
  'query=vector(1)%2B1&time=170000.5&timeout=10s&limit=5',
  'time=2020-01-04T18:19:00.123%2B02:00&query=%22a+b%22',
];
const formPieces = [...'&=;%+ \n\r0.,-TZ\xe9', '%20', '%ff', '%0A', '&x', '\xc3\xa9'];

test('what Prometheus accepts, we accept and store alike', { skip: skipWithoutPeers }, async (context) => {
  const directory = testDirectory(context);
  const file = join(directory, 'prometheus.yml');
  writeFileSync(file, '{}');
  const [port = 0] = await freePorts(1);
  const flags = ['--web.enable-remote-write-receiver'];
  const [real, [node]] = await Promise.all([
    startReal(context, 'prometheus', port, [
      `--config.file=${file}`,
      `--storage.tsdb.path=${directory}/real`,
      ...flags,
    ]),
    startCluster(context, 1, file, ['--workers=1']),
  ]);
  const protobuf = 'application/x-protobuf';
  const kinds: Record<string, [(id: string, random: Random) => string, ReturnType<typeof post>]> = {
    'remote write 1.0': [
      (id, random) => variedProtobuf(writeRequest(id), random),
      post('write', protobuf, 'write'),
    ],
    'remote write 2.0': [
      (id, random) => variedProtobuf(writeRequest2(id), random),
      post('write', `${protobuf};proto=io.prometheus.write.v2.Request`, 'write2'),
    ],
    'remote read': [(_, random) => variedProtobuf(readRequest, random), post('read', protobuf)],
    forms: [
      (_, random) => variedBytes(pick(random, forms), formPieces, random),
      post('query', 'application/x-www-form-urlencoded'),
    ],
  };
  for (const [name, [vary, send]] of Object.entries(kinds))
    await context.test(name, () => compareVariations([real.url, node?.url ?? ''], vary, send));
});
