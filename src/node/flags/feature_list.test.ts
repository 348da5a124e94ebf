import assert from 'node:assert/strict';
import { test } from 'node:test';
import { featureList } from './feature_list.ts';
import type { NodeFlags } from './flags.ts';

test('the feature list follows the flags, and says what is not supported', () => {
  const names = [
    'otlp-native-delta-ingestion',
    'promql-binop-fill-modifiers',
    'type-and-unit-labels',
    'created-timestamp-zero-ingestion',
  ];
  for (const isOn of [false, true]) {
    const flags: Partial<NodeFlags> = { enableFeatures: isOn ? names : [], webEnableOtlpReceiver: isOn };
    assert.partialDeepStrictEqual(featureList(flags as NodeFlags), {
      api: { otlp_write_receiver: isOn, query_stats: true },
      otlp_receiver: { delta_conversion: !isOn, native_delta_ingestion: isOn },
      promql: { fill_left: isOn, type_and_unit_labels: isOn },
      scrape: { start_timestamp_zero_ingestion: isOn },
      service_discovery_providers: { ec2: true, triton: false },
      templating_functions: { humanize: true, toUpper: true },
    });
  }
});
