import assert from 'node:assert/strict';
import { test } from 'node:test';
import { atOnce } from '../../../lib/base/index.ts';
import {
  CounterResetHint,
  type EscapingScheme,
  FloatHistogram,
  HistogramColumn,
  Labels,
  type SeriesColumns,
  setStaleNaN,
} from '../../../lib/model/index.ts';
import { FederateBody } from './body.ts';
import { federateFamilies } from './families.ts';
import { federateContentType, negotiateFederateFormat } from './format.ts';

const delimited =
  'application/vnd.google.protobuf;proto=io.prometheus.client.MetricFamily;encoding=delimited';

function series(labels: Record<string, string>, ...values: readonly number[]): SeriesColumns {
  return {
    labels: Labels.fromRecord(labels),
    timestamps: Float64Array.from(values, (_, i) => 1000 + i),
    values: Float64Array.from(values),
  };
}

/** Each series is a batch of its own. */
function bodyOf(
  all: SeriesColumns[],
  type: 'text' | 'protobuf',
  escaping: EscapingScheme,
  external = {},
): string {
  const body = new FederateBody({ type, escaping }, external, () => undefined);
  for (const one of all) atOnce(body.add([one]));
  return new TextDecoder().decode(atOnce(body.finish()));
}

test('the newest sample of each series is returned with its time and the external labels that it lacks', () => {
  const all = [
    series({ __name__: 'a', b: '"\\\n' }, 1, 2.5),
    series({ __name__: 'a', cluster: 'own', instance: 'i' }, 0),
    series({ __name__: 'z' }, Number.NEGATIVE_INFINITY),
    series({ nameless: 'x' }, 1),
  ];
  const text = bodyOf(all, 'text', 'underscores', { cluster: 'c1' });
  assert.equal(
    text,
    [
      '# TYPE a untyped',
      'a{b="\\"\\\\\\n",cluster="c1",instance=""} 2.5 1001',
      'a{cluster="own",instance="i"} 0 1000',
      '# TYPE z untyped',
      'z{cluster="c1",instance=""} -Inf 1000',
      '',
    ].join('\n'),
  );
});

test('series that have ended are left out, native histograms too where the form has none', () => {
  const ended = series({ __name__: 'ended' }, 1, 2);
  setStaleNaN(ended.values, 1);
  const histogram = new FloatHistogram({ count: 1, sum: 1 });
  const native = { ...series({ __name__: 'h' }, 0), histograms: HistogramColumn.of([histogram]) };
  const gauge = { ...native, histograms: HistogramColumn.of([histogram.withHint(CounterResetHint.Gauge)]) };
  const stale = { ...native, histograms: HistogramColumn.of([FloatHistogram.stale]) };
  assert.deepEqual(federateFamilies([ended, stale, native], {}, false), []);
  const kinds = federateFamilies([ended, native, gauge, series({ __name__: 'h' }, 1), stale], {}, true);
  assert.deepEqual(
    kinds.map(({ name, kind }) => `${name} ${kind}`),
    ['h histogram', 'h gaugeHistogram', 'h untyped'],
  );
});

test('no served bucket exceeds the count because of rounding', () => {
  const histogram = new FloatHistogram({
    schema: -53,
    count: 0.3,
    customValues: Float64Array.of(1, 2),
    positiveSpans: [{ offset: 0, length: 2 }],
    positiveBuckets: Float64Array.of(0.1, 0.2),
  });
  const all = [{ ...series({ __name__: 'h' }, 0), histograms: HistogramColumn.of([histogram]) }];
  assert.match(bodyOf(all, 'text', 'underscores'), /le="2"\} 0\.3 /);
});

test('custom buckets are served as a classic histogram', () => {
  const histogram = new FloatHistogram({
    schema: -53,
    count: 8,
    sum: 16,
    customValues: Float64Array.of(2, 4),
    positiveSpans: [
      { offset: 0, length: 1 },
      { offset: 1, length: 1 },
    ],
    positiveBuckets: Float64Array.of(3, 5),
  });
  const all = [{ ...series({ __name__: 'h' }, 0), histograms: HistogramColumn.of([histogram]) }];
  assert.deepEqual(bodyOf(all, 'text', 'underscores').split('\n'), [
    '# TYPE h histogram',
    'h_bucket{instance="",le="2"} 3 1000',
    'h_bucket{instance="",le="4"} 3 1000',
    'h_bucket{instance="",le="+Inf"} 8 1000',
    'h_sum{instance=""} 16 1000',
    'h_count{instance=""} 8 1000',
    '',
  ]);
  const double = (value: number) => Buffer.from(Float64Array.of(value).buffer).toString();
  const bucket = (bound: number) => `\x1a\x12\x11${double(bound)}\x21${double(3)}`;
  assert.ok(bodyOf(all, 'protobuf', 'underscores').endsWith(`${bucket(2)}${bucket(4)}\x21${double(8)}`));
});

test('names are escaped as asked, or quoted', () => {
  const all = [series({ __name__: 'a.b', 'l.x': 'v' }, 1)];
  assert.match(
    bodyOf(all, 'text', 'underscores'),
    /^# TYPE a_b untyped\na_b\{l_x="v",instance=""\} 1 1000\n$/,
  );
  assert.match(
    bodyOf(all, 'text', 'allow-utf-8'),
    /^# TYPE "a.b" untyped\n\{"a.b","l.x"="v",instance=""\} 1 1000\n$/,
  );
  assert.ok(bodyOf(all, 'protobuf', 'underscores').includes('a_b'));
  assert.ok(bodyOf(all, 'protobuf', 'allow-utf-8').includes('a.b'));
});

test("the client's preferred format is used, but never OpenMetrics", () => {
  const type = (accept: string): string => federateContentType(negotiateFederateFormat(accept));
  const text = 'text/plain; version=0.0.4; charset=utf-8; escaping=';
  assert.equal(type(''), `${text}underscores`);
  assert.equal(type('application/openmetrics-text;version=1.0.0;escaping=allow-utf-8'), `${text}allow-utf-8`);
  assert.equal(
    type(`text/plain;q=0.5,${delimited}`),
    `${delimited.replaceAll(';', '; ')}; escaping=underscores`,
  );
  assert.equal(type(`${delimited};q=0.1,text/plain;escaping=dots`), `${text}dots`);
  assert.equal(type('text/plain;escaping=nonsense'), `${text}underscores`);
});
