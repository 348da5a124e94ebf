/** Starts nodes with the Pushgateway and builds requests for them. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { create, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { sizeDelimitedEncode } from '@bufbuild/protobuf/wire';
import { MetricFamilySchema, MetricSchema } from '../../../proto/gen/io/prometheus/client/metrics_pb.ts';
import { until } from '../../../src/lib/base/testing/until.ts';
import { query } from '../../harness/api.ts';
import type { TestNode } from '../../harness/node.ts';
import { type Cleanup, startCluster, testDirectory } from '../../harness/nodes.ts';

export const protobufType =
  'application/vnd.google.protobuf; proto=io.prometheus.client.MetricFamily; encoding=delimited';

export async function startGateways(
  context: Cleanup,
  count: number,
  flags: readonly string[] = ['--web.enable-pushgateway'],
): Promise<{ nodes: TestNode[]; configFile: string }> {
  const configFile = join(testDirectory(context), 'prometheus.yml');
  writeFileSync(configFile, 'global: {scrape_interval: 2s}\n');
  return { nodes: await startCluster(context, count, configFile, ['--workers=1', ...flags]), configFile };
}

export function protobufFamily(
  name: string,
  type: number,
  metric: MessageInitShape<typeof MetricSchema>,
): Buffer {
  const family = create(MetricFamilySchema, {
    name,
    type,
    metric: [toBinary(MetricSchema, create(MetricSchema, metric))],
  });
  return Buffer.from(sizeDelimitedEncode(MetricFamilySchema, family));
}

export const nativeHistogramBody: Buffer = protobufFamily('native', 4, {
  histogram: {
    sampleCount: 7n,
    sampleSum: 9.5,
    schema: 0,
    zeroThreshold: 0.001,
    zeroCount: 1n,
    negativeSpan: [{ offset: 1, length: 1 }],
    negativeDelta: [1n],
    positiveSpan: [{ offset: 0, length: 2 }],
    positiveDelta: [2n, 1n],
  },
});

/** Waits until a complete result of the query has exactly these values. */
export async function untilValues(url: string, expr: string, expected: readonly number[]): Promise<void> {
  await until(`${expr} is [${expected}]`, async () => {
    const { data, warnings = [] } = await query(url, expr);
    const values = data.result.map(({ value }) => Number(value[1]));
    return (warnings.length === 0 && isDeepStrictEqual(values, expected)) || undefined;
  });
}
