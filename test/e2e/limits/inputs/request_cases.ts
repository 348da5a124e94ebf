/** Requests that are small as they arrive and large once they are read, and the largest that ordinary clients send. */
import { gzipSync } from 'node:zlib';
import { snappyCompress } from '../../../../src/lib/base/index.ts';
import {
  delimited,
  each,
  field,
  fields,
  integer,
  join,
  label,
  list,
  nested,
  type Part,
  repeated,
  times,
  varint,
} from './encodings.ts';

export interface Request {
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: Part;
}

/** `make` gets a function that varies a size by the seed. `expected` is for the status, a space and the body. */
export type RequestCase = readonly [
  name: string,
  make: (about: (size: number) => number) => Request,
  expected: RegExp,
];

const typed = (path: string, type: string, body: Part, encoding?: string): Request => ({
  path,
  headers: { 'content-type': type, ...(encoding && { 'content-encoding': encoding }) },
  body,
});
const form = (path: string, parameters: Record<string, string> | [string, string][]): Request =>
  typed(path, 'application/x-www-form-urlencoded', String(new URLSearchParams(parameters)));
const json = (path: string, body: Part): Request => typed(path, 'application/json', body);
const gzip = (body: Part): Buffer => gzipSync(body, { level: 1 });
const protobuf = 'application/x-protobuf';

const query = (text: string, timeout = '2m'): Request => form('/api/v1/query', { query: text, timeout });
const write = (body: Uint8Array): Request => typed('/api/v1/write', protobuf, snappyCompress(body), 'snappy');
const write2 = (body: Uint8Array): Request =>
  typed('/api/v1/write', `${protobuf};proto=io.prometheus.write.v2.Request`, snappyCompress(body), 'snappy');
const read = (body: Uint8Array): Request => typed('/api/v1/read', protobuf, snappyCompress(body), 'snappy');
const otlp = (type: string, body: Part): Request =>
  typed('/api/v1/otlp/v1/metrics', type, gzip(body), 'gzip');
const alerts = (body: Part): Request => json('/alertmanager/api/v2/alerts', body);
const push = (body: Part, type = 'text/plain'): Request => typed('/pushgateway/metrics/job/a', type, body);
const pushedProtobuf =
  'application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited';

const sample = (): Buffer => field(2, integer(2, Date.now()));
const series = (name: string, ...parts: Part[]): Buffer => field(1, label('__name__', name), ...parts);
const attribute = (number: number, key: string, value: Part): Buffer =>
  field(number, field(1, key), field(2, field(1, value)));
const metric = (resource: Part, data: Part): Buffer =>
  field(1, field(1, resource), field(2, field(2, field(1, 'm'), data)));
function timeField(): Buffer {
  const bytes = Buffer.alloc(9, 0x19);
  bytes.writeBigUInt64LE(BigInt(Date.now()) * 1_000_000n, 1);
  return bytes;
}

const fewLabel = (i: number): Buffer => label('v', `${'a'.repeat(60 + (i % 40))}${i}`);

/** The series that the queries read: 200 of `few`, as many of one target, 20,000 of `many`, and one whose label is long. */
export const storedSeries = (): Request =>
  write(
    join(
      each(200, (i) => series('few', fewLabel(i), sample())),
      each(200, (i) => series('target', label('instance', 'a'), label('job', 'a'), fewLabel(i), sample())),
      each(20_000, (i) => series('many', label('i', String(i)), sample())),
      series('long', label('v', repeated('a', 500_000)), sample()),
    ),
  );

const nest = (levels: number, inner: string, wrap: (inner: string, level: number) => string): string =>
  times(levels, (level) => level).reduce(wrap, inner);
const joined = (levels: number, inner: string): string =>
  nest(levels, inner, (one) => `label_join(${one},"v",""${',"v"'.repeat(8)})`);
const optional = (count: number): string => `${'a?'.repeat(count)}b`;
const counted = (count: number): string[] => times(count, (i) => `${i}${'[ab]{1000}'.repeat(45)}`);
const hosts = (count: number): string => times(count, (i) => `host-${i * 7919}.example.com`).join('|');
const kubernetesLabels = (i: number): Buffer =>
  each(20, (j) => label(`kubernetes_label_${j + 10}`, `some-value-of-a-pod-${j === 0 ? i : j}`));

const tooLarge = /^4\d\d .*would take more than \d+ bytes of memory/;
const tooDeep = /^4\d\d .*nested more than 500 levels/;
const tooLong = /^4\d\d .*more than 1048576 characters/;
const tooMany = /^4\d\d .*more than 4096 (labels|fields)/;
const tooSlow = /^4\d\d .*ran for more than 1 s/;
/** Where the work can pause between a few matches, the machine's speed decides which limit comes first. */
const tooSlowOrLate = /^4\d\d .*ran for more than 1 s|^503 .*timed out/;
const overQueryLimit = /^422 .*(query.max-memory|more than 1048576 characters)/;
const accepted = /^20\d /;

const queryCases: RequestCase[] = [
  ['label_join, nested', () => query(joined(12, 'few')), overQueryLimit],
  ['label_join, just below the longest label', () => query(joined(4, 'few')), overQueryLimit],
  [
    'label_join of one label many times',
    (about) => query(`label_join(long,"w",""${',"v"'.repeat(about(20_000))})`),
    tooLong,
  ],
  [
    'label_replace that repeats a group',
    (about) => query(`label_replace(long,"w","${'$1'.repeat(about(100_000))}","v","(.*)")`),
    tooLong,
  ],
  [
    'label_replace that adds many short labels',
    () =>
      query(
        nest(400, 'many', (one, i) => `label_replace(${one},"l${i}","$1-${'x'.repeat(200)}","i","(.*)")`),
      ),
    overQueryLimit,
  ],
  ['a join that copies a long label', () => query('many * on () group_left (v) long'), overQueryLimit],
  [
    'count_values with a long name',
    () => query(`count_values without () ("${'n'.repeat(500_000)}", many)`),
    overQueryLimit,
  ],
  [
    'a selector with a slow pattern',
    (about) => query(`few{v=~"${optional(about(20_000))}"}`, '2s'),
    tooSlowOrLate,
  ],
  ['a slow pattern on one long value', () => query(`long{v=~"${'.*a'.repeat(20_000)}b.*"}`), tooSlow],
  [
    'a lookup with a slow pattern',
    () => form('/api/v1/series', { 'match[]': `target{v=~"${optional(20_000)}"}` }),
    tooSlow,
  ],
  [
    'label_replace with a slow pattern',
    () => query(`label_replace(few,"w","$0","v","${optional(20_000)}")`, '2s'),
    tooSlowOrLate,
  ],
  [
    'label_replace with many groups',
    () => query(`label_replace(few,"w","$1","v","${'(a?)'.repeat(10_000)}")`),
    tooLarge,
  ],
  [
    'a query with many large patterns',
    () => query(`few{${counted(200).map((one) => `v=~"${one}"`)}}`),
    tooLarge,
  ],
  [
    'a pattern of Unicode classes',
    (about) => query(`few{v=~\`${'[\\pL_]'.repeat(about(100_000))}\`}`),
    /^400 .*more than 1000 Unicode classes/,
  ],
  [
    'a lookup with many large patterns',
    () =>
      form(
        '/api/v1/series',
        counted(200).map((one) => ['match[]', `few{v=~"${one}"}`]),
      ),
    tooLarge,
  ],
  ['a list of 2,000 hosts', () => query(`few{v=~"${hosts(2_000)}"}`), accepted],
  ['an ordinary label_join', () => query('count(label_join(many,"w","/","i","i"))'), accepted],
];

const remoteCases: RequestCase[] = [
  ['a write of empty samples', (about) => write(series('a', repeated(field(2), about(3_900_000)))), tooLarge],
  [
    'a write of many new series',
    (about) => write(each(about(400_000), (i) => series('a', label('i', String(i)), field(2)))),
    tooLarge,
  ],
  [
    'a series with many labels',
    (about) => write(series('a', repeated(label('a', 'b'), about(2e6)), sample())),
    tooMany,
  ],
  ['a series with a long label', () => write(series('a', label('v', repeated('x', 2e6)), sample())), tooLong],
  [
    'an exemplar with many labels',
    (about) => write(series('a', sample(), field(3, repeated(field(1), about(10e6))))),
    accepted,
  ],
  [
    'histograms with many buckets',
    (about) => {
      const histogram = field(
        4,
        integer(1, 0),
        field(11, integer(2, 60_000)),
        field(12, repeated('\0', 60_000)),
      );
      return write(series('a', repeated(histogram, about(600))));
    },
    tooLarge,
  ],
  [
    'much metadata',
    (about) => write(repeated(field(3, field(2, 'm'), field(4, 'h')), about(490_000))),
    tooLarge,
  ],
  [
    'a write of 60 MB',
    (about) => write(series('a', label('v', repeated('x', about(64e6))), sample())),
    tooLarge,
  ],
  [
    'remote write 2.0 with one long symbol in all series',
    () => {
      const symbols = ['', '__name__', 'a', 'v', 'x'.repeat(900_000), 'w', ...times(20_000, String)];
      const one = (i: number): Buffer => field(5, field(1, ...[1, 2, 3, 4, 5, 6 + i].map(varint)), sample());
      return write2(
        join(
          each(symbols.length, (i) => field(4, symbols[i] as string)),
          each(20_000, one),
        ),
      );
    },
    tooLarge,
  ],
  [
    "a block of vmagent's with 10,000 new series",
    () => write(each(10_000, (i) => series('pod', kubernetesLabels(i), sample()))),
    accepted,
  ],
  [
    'a remote read with many matchers',
    (about) => read(repeated(field(1, repeated(field(3), 10_000)), about(300))),
    tooLarge,
  ],
  [
    'a remote read with many large patterns',
    () => read(field(1, ...counted(200).map((one) => field(3, integer(1, 2), field(2, 'v'), field(3, one))))),
    tooLarge,
  ],
];

const otlpCases: RequestCase[] = [
  ['OTLP JSON with nested lists', (about) => otlp('application/json', nested(about(8e6))), tooDeep],
  [
    'OTLP JSON with many objects',
    (about) => otlp('application/json', join('{"resourceMetrics":', list('{}', about(4e6)), '}')),
    tooLarge,
  ],
  ['OTLP that uncompresses to 60 MB', (about) => otlp(protobuf, repeated('\0', about(66e6))), tooLarge],
  [
    'OTLP with many points',
    (about) => otlp(protobuf, metric('', field(5, repeated(field(1), about(4e6))))),
    tooLarge,
  ],
  [
    'OTLP with many attributes',
    (about) => otlp(protobuf, metric(repeated(field(1), about(3e6)), field(5, field(1, timeField())))),
    tooLarge,
  ],
  [
    'OTLP with a long service name in all series',
    () => {
      const points = each(20_000, (i) => field(1, timeField(), attribute(7, 'i', String(i))));
      return otlp(protobuf, metric(attribute(1, 'service.name', repeated('x', 100_000)), field(5, points)));
    },
    tooLarge,
  ],
  [
    'OTLP with many buckets',
    (about) => {
      const bounds = new Uint8Array(Float64Array.from(times(about(1e6), (i) => i)).buffer);
      const point = field(1, timeField(), field(6, repeated('\0', bounds.length)), field(7, bounds));
      return otlp(protobuf, metric('', field(9, point, integer(2, 2))));
    },
    tooLarge,
  ],
  [
    "a batch of the collector's in JSON",
    () => {
      const attributes = (i: number) =>
        times(8, (j) => ({ key: `key.${j}`, value: { stringValue: `value-${i}` } }));
      const timeUnixNano = `${Date.now()}000000`;
      const dataPoints = times(8_192, (i) => ({ attributes: attributes(i), timeUnixNano, asDouble: i }));
      const scopeMetrics = [{ metrics: [{ name: 'batch', gauge: { dataPoints } }] }];
      return otlp('application/json', JSON.stringify({ resourceMetrics: [{ scopeMetrics }] }));
    },
    /^200 \{\}/,
  ],
];

function silence(value: string): Request {
  const [startsAt, endsAt] = [new Date(), new Date(Date.now() + 3_600_000)];
  const matchers = [{ name: 'v', value, isRegex: true }];
  return json(
    '/alertmanager/api/v2/silences',
    JSON.stringify({ matchers, startsAt, endsAt, createdBy: 'a', comment: 'b' }),
  );
}

const alertCases: RequestCase[] = [
  ['alerts that are nested lists', (about) => alerts(nested(about(15e6))), tooDeep],
  ['an alert with a million labels', (about) => alerts(`[{"labels":${fields(about(1e6))}}]`), tooMany],
  ['many empty alerts', (about) => alerts(list('{}', about(10e6))), /^400 .*more than 2000000 values/],
  [
    'many alerts with many labels',
    (about) => alerts(list(`{"labels":${fields(4_000)}}`, about(450))),
    tooLarge,
  ],
  [
    'an alert full of escapes',
    (about) => alerts(join('["\\ud83d', repeated('\\\\', about(12e6)), '"]')),
    tooLarge,
  ],
  [
    'a storm of 10,000 alerts',
    () => alerts(`[${times(10_000, (i) => `{"labels":{"i":"${i}"},"annotations":${fields(15)}}`)}]`),
    accepted,
  ],
  ['a silence with a slow pattern', () => silence(optional(20_000)), /^400 .*more than 2000 operators/],
  ['a silence for 1,000 hosts', () => silence(hosts(1_000)), accepted],
];

const documentCases: RequestCase[] = [
  ['a push of short lines', (about) => push(repeated('a 1\n', about(199_000))), tooLarge],
  ['a push with many labels', () => push(`a{${times(300_000, (i) => `l${i}=""`)}} 1\n`), tooMany],
  [
    'a push of empty metrics',
    (about) => push(delimited(field(1, 'a'), repeated(field(4), about(1.9e6))), pushedProtobuf),
    tooLarge,
  ],
  [
    'a push of 20,000 series',
    () => push(times(20_000, (i) => `a{i="${i}",stage="load"} 1\n`).join('')),
    accepted,
  ],
  ['a dashboard of nested lists', (about) => json('/api/v1/dashboards', nested(about(2.5e6))), tooDeep],
  [
    'a dashboard of empty panels',
    (about) => json('/api/v1/dashboards', join('{"title":"a","panels":', list('{}', about(1.7e6)), '}')),
    tooLarge,
  ],
  [
    'a preview of a long list',
    (about) => form('/api/v1/rules/preview', { rules: `[${'a,'.repeat(about(260_000))}]` }),
    tooLarge,
  ],
  [
    'a rule group of nested lists',
    (about) => typed('/prometheus/config/v1/rules/a', 'application/yaml', repeated('[', about(130_000))),
    tooLarge,
  ],
  [
    'a rule group of aliases',
    () => {
      const levels = times(20, (i) => `a${i + 1}: &a${i + 1} [${times(9, () => `*a${i}`)}]`);
      return typed(
        '/prometheus/config/v1/rules/a',
        'application/yaml',
        ['a0: &a0 [a]', ...levels].join('\n'),
      );
    },
    /^400 /,
  ],
];

export const requestCases: readonly RequestCase[] = [
  ...queryCases,
  ...remoteCases,
  ...otlpCases,
  ...alertCases,
  ...documentCases,
];
