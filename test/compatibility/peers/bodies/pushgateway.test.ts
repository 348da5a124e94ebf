/** Variations of pushes, sent to the real Pushgateway and to a node. */
import { test } from 'node:test';
import { BinaryWriter } from '@bufbuild/protobuf/wire';
import type { Random } from '../../../../src/lib/base/index.ts';
import { freePorts } from '../../../../src/lib/base/testing/ports.ts';
import { protobufType, startGateways } from '../../../e2e/pushgateway/client.ts';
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

const texts = [
  '# HELP a The "a".\n# TYPE a gauge\na{x="1",y="b"} 1.5\n',
  'a 1\nb{x="1"} 2e3\n',
  '# TYPE h histogram\nh_bucket{le="1"} 1\nh_bucket{le="+Inf"} 2\nh_sum 3\nh_count 2\n',
  '# TYPE s summary\ns{quantile="0.5"} 1\ns_sum 3\ns_count 2\n',
  '# TYPE "a.b" counter\n{"a.b","c d"="e"} 1\n',
];
const textPieces = [
  ...' \t\n\r"\\{},=#.-+_e0x\0\xe9',
  '\xc3\xa9',
  '\xef\xbb\xbf',
  'NaN',
  ' 5',
  '# EOF\n',
  '""',
];
const label = message(1, [1, 'x'], [2, '1']);
const histogram = message(7, [1, 2n], [2, 3], message(3, [1, 1n], [2, 0.5]));
/** A gauge, a summary, a histogram and a gauge histogram, by the numbers of their types. */
const typedValues: [bigint, Field][] = [
  [1n, message(2, [1, 2])],
  [2n, message(4, [1, 2n], [2, 3], message(3, [1, 0.5], [2, 1]))],
  [4n, histogram],
  [5n, histogram],
];

function variedFamily(_: string, random: Random): string {
  const [type, value] = pick(random, typedValues);
  const family = variedProtobuf([[1, 'a'], [2, 'Help'], [3, type], message(4, label, value)], random);
  return Buffer.from(new BinaryWriter().bytes(bytesOf(family)).finish()).toString('latin1');
}

/** Pushgateway accepts a family without a name and a gauge histogram without a value, but cannot serve them. */
const unusable = /has no valid name|is not a HISTOGRAM/;

const push =
  (headers: Record<string, string>) =>
  async (url: string, body: string): Promise<Outcome> => {
    // Pushgateway panics at some bodies, and closes the connection.
    const response = await fetch(`${url}/metrics/job/j`, {
      method: 'PUT',
      headers,
      body: bytesOf(body),
    }).catch(() => Response.error());
    const text = await response.text();
    if (!response.ok) return { isAccepted: false, result: text, isMeant: unusable.test(text) };
    const stored = await fetch(`${url}/metrics`, { headers: { accept: 'text/plain;escaping=allow-utf-8' } });
    const lines = (await stored.text()).split('\n');
    return { isAccepted: true, result: lines.filter((line) => !/^(# \w+ )?(go_|process_|push)/.test(line)) };
  };

test('what Pushgateway accepts, we accept and store alike', { skip: skipWithoutPeers }, async (context) => {
  const [realPort = 0, port] = await freePorts(2);
  const [real] = await Promise.all([
    startReal(context, 'pushgateway', realPort, ['--persistence.file=', '--push.enable-utf8-names']),
    startGateways(context, 1, [`--pushgateway.listen-address=127.0.0.1:${port}`]),
  ]);
  const sides = [real.url, `http://127.0.0.1:${port}`] as const;
  await context.test('text', () =>
    compareVariations(sides, (_, random) => variedBytes(pick(random, texts), textPieces, random), push({})),
  );
  await context.test('protobuf', () =>
    compareVariations(sides, variedFamily, push({ 'content-type': protobufType })),
  );
});
