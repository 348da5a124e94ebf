/** Good and bad requests for the comparison with the real Pushgateway. Each meets the state that the earlier ones left. */
import { gzipSync } from 'node:zlib';
import { compress } from 'snappyjs';
import { maskedCrc32c } from '../../../src/lib/disk/index.ts';
import { nativeHistogramBody, protobufFamily, protobufType } from './client.ts';

export type Request = readonly [
  method: string,
  path: string,
  body?: string | Buffer,
  headers?: Record<string, string>,
];

function snappyFrames(text: string): Buffer {
  const block = compress(Buffer.from(text));
  const header = Buffer.alloc(8);
  header.writeUIntLE(block.length + 4, 1, 3);
  header.writeUInt32LE(maskedCrc32c(Buffer.from(text)), 4);
  return Buffer.concat([Buffer.from('\xff\x06\x00\x00sNaPpY', 'latin1'), header, block]);
}

const texts = [
  '',
  '\n \n',
  'a 1',
  'a 1\n  ',
  'a 1\r\n',
  'a 1 \n',
  'a\n',
  'a one\n',
  '1a 1\n',
  'a-1\n',
  'a.b 1\n',
  'a 1 123\n',
  'a 1 0\n',
  'a 1 1.5\n',
  'a 1 1 1\n',
  'a NaN\nb +Inf\nc -inf\nd -0\ne 1234567\nf 1e-7\ng .5\nh 1e21\ni 100000\n',
  'a 0x1p2\n',
  'a 1_0\n',
  'a 1e999\n',
  '\ta:b { x = "1" , } \t2\n',
  'a{} 1\n',
  'a{x="\\n\\\\\\"ü"} 1\n',
  'a{x="\\t"} 1\n',
  'a{x=1} 1\n',
  'a{x} 1\n',
  'a{,} 1\n',
  'a{x="1" y="2"} 1\n',
  'a{x="1\n',
  'a{x="1",x="2"} 1\n',
  'a{__name__="b"} 1\n',
  'a{__x="b"} 1\n',
  'a 1\na 2\n',
  'a{x=""} 1\na 2\n',
  'a{job="1"} 1\na{job="2"} 1\n',
  'a{job="x",instance="y"} 1\n',
  'a{x="2"} 1\nb 1\na{x="10"} 1\na 3\n',
  '{"a.b","c d"="e"} 1\n',
  '# HELP "a.ü" text\n# TYPE "a.ü" gauge\n{x="1","a.ü"} 1\n',
  '"a.b"{x="1"} 1\n',
  '# HELP a one\\ntwo \\\\ "x" \n# TYPE a COUNTER\na 1\n# EOF\n',
  '# HELP a\n# HELP\n#\na 1\n',
  '# HELP a \\x\n',
  '# HELP a 1\n# HELP a 2\n',
  '# HELP a-b c\n',
  '# TYPE a gauge\n',
  'a 1\n# TYPE a gauge\n',
  '# TYPE a info\n',
  '# TYPE a gauge \n',
  '# comment',
  'a_total 1 # {id="1"} 1\n',
  'push_time_seconds 5\n',
  '# TYPE s summary\ns{quantile="0.50"} 1\ns{quantile="1"} NaN\ns_sum 2.5\ns_count 3000000\ns_count{x="1"} 1\n',
  '# TYPE s summary\ns{quantile="x"} 1\n',
  '# TYPE s summary\ns 1\n',
  '# TYPE h histogram\nh_bucket{le="1.0"} 1\nh_bucket{le="+Inf"} 2000000\nh_sum 3\nh_count 2000000\n',
  '# TYPE h histogram\nh_bucket{le="2"} 2\nh_bucket{le="1"} 1\nh_count 5\n',
  '# TYPE h histogram\nh_count -1\n',
  '# TYPE h histogram\nh_bucket{le="1"} -1\n',
  '# TYPE h histogram\nh_bucket{le="1"} 0.5\nh_bucket{le="2"} 2\nh_count 2.5\n',
  'h_count 1\n# TYPE h histogram\nh_sum 1\n',
  Buffer.from('a{x="\xff"} 1\n', 'latin1'),
];

const paths = [
  'job',
  'job/',
  'other/a',
  'job/p/',
  'job/p/odd',
  'job/p/a/1/b/2',
  'job/p/b/2/a/1',
  'job/p/a/1/',
  'job/p/empty/',
  'job/p/a/1/a/3',
  'job/p/job/q',
  'job/p/__a/1',
  'job/%C3%BC%20+',
  'job/a%2Fb',
  'job@base64/YS9i',
  'job@base64/=',
  'job@base64/!',
  'job/p/c@base64/Pz8_',
  'job/p/c@base64/YQ==',
  'job/q/c@base64/=',
  'job/p/c@base64/Y',
  'job/p/U__a_2e_b/4',
  'job/p/a-b/5',
  'job/metrics/metrics/job',
];

const label = { name: Buffer.from('x'), value: Buffer.from('1') };
const protobufs = [
  protobufFamily('p', 0, { label: [label], counter: { value: 3 } }),
  protobufFamily('p', 0, { gauge: { value: 3 } }),
  protobufFamily('p', 1, { gauge: { value: 3 }, timestampMs: 5n }),
  protobufFamily('p', 1, { label: [label, label], gauge: { value: 3 } }),
  nativeHistogramBody.subarray(0, 20),
  nativeHistogramBody,
];

export const requests: readonly Request[] = [
  ...texts.map((body): Request => ['PUT', '/metrics/job/text', body]),
  ...paths.map((path, index): Request => ['POST', `/metrics/${path}`, `path ${index}\n`]),
  ...paths.map((path): Request => ['DELETE', `/metrics/${path}`]),
  ['PUT', '/api/v1/admin/wipe'],
  ['POST', '/metrics/job/a', '# TYPE x gauge\nx{i="1"} 1\ny 1\n# TYPE s summary\ns_sum 1\nt_count 1\n'],
  ['POST', '/metrics/job/a', '# TYPE y counter\ny{new="1"} 2\n'],
  ['POST', '/metrics/job/a', ''],
  ['POST', '/metrics/job/b', '# TYPE x counter\nx 1\nz 1\n'],
  ['POST', '/metrics/job/b', 's_count 1\n'],
  ['POST', '/metrics/job/b', 's_bucket 1\n'],
  ['POST', '/metrics/job/b', '# TYPE t summary\nt_sum 1\n'],
  ['POST', '/metrics/job/a/i/1', '# TYPE x gauge\nx 1\n'],
  ['POST', '/metrics/job/b/quantile/2', '# TYPE s summary\ns_sum 1\n'],
  ['DELETE', '/metrics/job/a'],
  ['POST', '/metrics/job/a/i/1', '# TYPE x counter\nx 1\n'],
  ['PUT', '/metrics/job/c', gzipSync('c 1\n'), { 'content-encoding': 'GZIP' }],
  ['PUT', '/metrics/job/c', 'c 2\n', { 'content-encoding': 'gzip' }],
  ['PUT', '/metrics/job/c', '', { 'content-encoding': 'gzip' }],
  ['PUT', '/metrics/job/c', snappyFrames('c 3\n'), { 'content-encoding': 'snappy' }],
  ['PUT', '/metrics/job/c', snappyFrames('c 4\n').fill(0, 14, 18), { 'content-encoding': 'snappy' }],
  ['PUT', '/metrics/job/c', 'c 5\n', { 'content-encoding': 'snappy' }],
  ...['application/x-www-form-urlencoded', 'application/json', 'text', ''].map(
    (type, index): Request => ['PUT', '/metrics/job/c', `c ${index}\n`, { 'content-type': type }],
  ),
  ...protobufs.map((body): Request => ['PUT', '/metrics/job/proto', body, { 'content-type': protobufType }]),
  ...['/metrics/job/a', '/-/healthy', '/-/ready', '/api/v1/status', '/api/v1/admin/wipe', '/missing'].map(
    (path): Request => ['GET', path],
  ),
  ['POST', '/metrics', 'a 1\n'],
  ['POST', '/metrics/job/utf8', '{"a.b","c.d"="e"} 1\n'],
];
