/** A group of pushed metrics and its stored form: a version byte, then deflated JSON. */
import { hash } from 'node:crypto';
import { constants, deflateRawSync, inflateRawSync } from 'node:zlib';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { type Metric, MetricSchema } from '../../../proto/gen/io/prometheus/client/metrics_pb.ts';
import { pushedGroupId } from '../../collect/staleness/index.ts';
import { assert } from '../../lib/base/index.ts';
import { compareBytes, Labels } from '../../lib/model/index.ts';
import { PushError } from './errors.ts';

/** In the order of their protobuf numbers. */
export const metricTypes = ['counter', 'gauge', 'summary', 'untyped', 'histogram'] as const;
export type MetricType = (typeof metricTypes)[number];

/** Unlike `Labels`, these keep empty values: `instance=""` stops a scraper from adding its own. */
export type LabelPairs = readonly (readonly [string, string])[];

export interface Family<M = StoredMetric> {
  readonly name: string;
  readonly help: string | undefined;
  readonly type: MetricType;
  readonly metrics: readonly M[];
}

export type ParsedFamily = Family<{ readonly labels: LabelPairs; readonly values: Metric }>;

/** The labels as pushed, and a Metric message without labels in base64. */
type StoredMetric = readonly [labels: LabelPairs, values: string];

export interface StoredFamily extends Family {
  readonly pushedMs: number;
  readonly seriesCount: number;
}

export interface Group {
  /** Sorted by name. */
  readonly labels: LabelPairs;
  readonly families: readonly StoredFamily[];
  /** 0 means never. */
  readonly pushedMs: number;
  readonly failedMs: number;
  /** The user or tenant of the last push. */
  readonly holder?: string | undefined;
}

export const pushTimeName = 'push_time_seconds';
export const failureTimeName = 'push_failure_time_seconds';

const formatVersion = 1;
/** Half of what a Raft command holds. */
const compressedBytesMax = 512 * 1024;
const jsonBytesMax = 8 * 1024 * 1024;

/** 132 bits of a hash: short enough that one Raft command can remove all groups. */
export const keyOf = (value: unknown): string => hash('sha256', JSON.stringify(value), 'base64').slice(0, 22);

export const sortLabels = (labels: Iterable<readonly [string, string]>): LabelPairs =>
  [...labels].sort(([a], [b]) => compareBytes(a, b));

/** Identifies the group's series in storage, where empty labels are absent. */
export const storageId = ({ labels }: Pick<Group, 'labels'>): string =>
  pushedGroupId(Labels.fromPairs(labels));

/** The grouping labels replace pushed labels of the same name. */
export const exposedLabels = (group: Pick<Group, 'labels'>, pushed: LabelPairs): LabelPairs =>
  sortLabels(new Map([['instance', ''], ...pushed, ...group.labels]));

export const encodeValues = (values: Metric): string =>
  Buffer.from(toBinary(MetricSchema, values)).toString('base64');

export const decodeValues = (text: string): Metric => fromBinary(MetricSchema, Buffer.from(text, 'base64'));

/** Throws PushError for a group that is too large to replicate. */
export function encodeGroup(group: Group): Buffer {
  const json = Buffer.from(JSON.stringify(group));
  checkSize(json, jsonBytesMax, 'before');
  const compressed = deflateRawSync(json, { level: constants.Z_BEST_SPEED });
  checkSize(compressed, compressedBytesMax, 'after');
  return Buffer.concat([Uint8Array.of(formatVersion), compressed]);
}

function checkSize({ length }: Buffer, bytesMax: number, when: string): void {
  if (length <= bytesMax) return;
  throw new PushError(
    413,
    `the group takes ${length} bytes ${when} compression, and the limit is ${bytesMax}; split it into several groups`,
  );
}

export function decodeGroup(payload: Uint8Array): Group {
  assert(payload[0] === formatVersion, 'a pushed group has a known format version');
  return JSON.parse(inflateRawSync(payload.subarray(1)).toString()) as Group;
}

/** The pushed families and the two that the Pushgateway adds. */
export function exposedFamilies({ families, pushedMs, failedMs }: Group): StoredFamily[] {
  const timeGauge = (name: string, outcome: string, timeMs: number): StoredFamily => ({
    name,
    help: `Last Unix time when changing this group in the Pushgateway ${outcome}.`,
    type: 'gauge',
    metrics: [[[], encodeValues(create(MetricSchema, { gauge: { value: timeMs / 1000 } }))]],
    pushedMs: timeMs || pushedMs || failedMs,
    seriesCount: 1,
  });
  return [
    ...families,
    timeGauge(pushTimeName, 'succeeded', pushedMs),
    timeGauge(failureTimeName, 'failed', failedMs),
  ];
}

/** What the series of a summary or histogram append to the family's name. */
export function suffixesOf(type: MetricType | undefined): readonly string[] {
  if (type === 'histogram') return ['_count', '_sum', '_bucket'];
  return type === 'summary' ? ['_count', '_sum'] : [];
}
