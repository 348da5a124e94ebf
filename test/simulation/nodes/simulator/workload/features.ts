/** What a history may use besides floats from single senders, and the configuration for it. */

import { bucketFlags } from '../bucket.ts';
import { Chance } from '../chance.ts';
import type { VirtualConfig } from '../config.ts';

export const allFeatures = [
  'scrapes',
  'histograms',
  'deltas',
  'pairs',
  'backlogs',
  'outOfOrder',
  'flushes',
  'tenants',
  'limits',
  'spreading',
  'retention',
  'downsampling',
  'deletion',
  'import',
  'restore',
  'bucket',
  'splits',
  'outages',
  'minorityWrites',
] as const;
export type Feature = (typeof allFeatures)[number];

export const minuteMs = 60_000;
export const hourMs: number = 60 * minuteMs;
export const dayMs: number = 24 * hourMs;
export const metricName = 'ledger_total';
export const replicaLabel = '__replica__';
export const cappedSeriesMax = 8;
export const retentionMs: number = 3 * dayMs;

/** Some seeds get few features, because one feature can hide the faults of another. */
export function drawFeatures(seed: number): Feature[] {
  const share = new Chance(seed, 'features').between(0.2, 0.7);
  const slow: Partial<Record<Feature, number>> = { bucket: 0.25, outages: 0.2 };
  return allFeatures.filter((one) => new Chance(seed, one).random.next() < (slow[one] ?? share));
}

/** `graceMs` is given once retention and downsampling are to apply. */
export function policyOf(features: readonly Feature[], graceMs?: number): string {
  const section = (feature: Feature, fields: object): object => (features.includes(feature) ? fields : {});
  const limits = [
    { match: '{job="capped"}', max_series: cappedSeriesMax },
    { match: '{job=~".+"}', per: ['tenant'], max_series: 10_000 },
  ];
  return JSON.stringify({
    ...section('tenants', { tenants: { label: 'tenant' } }),
    ...section('pairs', { ha_senders: { replica_label: replicaLabel } }),
    ...section('limits', { series_limits: limits }),
    ...(graceMs !== undefined && {
      grace_period: `${graceMs}ms`,
      ...section('retention', { retention: [{ match: '{id=~"expiring.*"}', time: `${retentionMs}ms` }] }),
      ...section('downsampling', {
        downsampling: [{ match: '{id=~"coarse.*"}', after: '2d', resolution: '1h' }],
      }),
    }),
  });
}

export const configOf = (features: readonly Feature[]): VirtualConfig => ({
  flags: {
    'web.enable-admin-api': 'true',
    'enable-feature': 'otlp-deltatocumulative',
    ...(features.includes('minorityWrites') && { 'cluster.minority-writes': 'accept' }),
    ...(features.includes('bucket') && bucketFlags),
  },
  policy: policyOf(features),
  outOfOrderWindow: features.includes('outOfOrder') ? '30m' : '0',
});
