/**
 * One OTLP request as a write batch, series for series as Prometheus 3.12 makes them (its storage/remote/otlptranslator, which
 * is the collector's prometheusremotewrite translator). Texts are decoded only for a point whose series are not known.
 */
import {
  type BatchMetadata,
  deltaStartTime,
  type FloatHistogram,
  formatFloat,
  HistogramError,
  type Labels,
  setStaleNaN,
} from '../../../lib/model/index.ts';
import { ProtoReader } from '../proto_reader.ts';
import type { DecodedRemoteWrite, WriteAssembly } from '../write_assembly.ts';
import { decodeAttributes, decodeExemplar, decodeResource, decodeScope } from './convert.ts';
import type { Family, OtlpRules } from './family.ts';
import { droppedSeries, invalidSeries, type KnownPoints, refusedSeries } from './known_points.ts';
import { ResourceLabels, seriesLabels } from './labels.ts';
import type { MetricKind, OtlpScope } from './model.ts';
import { unitName } from './names.ts';
import { fromExplicit, fromExponential } from './native.ts';
import { Point } from './point.ts';
import { enter, readGroup, readMetric, readRequest } from './read_groups.ts';
import { type FitTargetInfo, targetInfoName, targetInfoTimes } from './target_info.ts';

/** `rejected` and `firstError` are about samples that the sender may not write. */
export interface DecodedOtlp extends DecodedRemoteWrite {
  /** Data points that cannot be translated, with the reason for the first. */
  readonly dropped: { readonly points: number; readonly reason: string } | undefined;
  /** The positions of the samples of `target_info`. */
  readonly targetInfoAt: readonly number[];
}

/** The order of the series of a classic histogram or a summary. Other points have only one. */
const Slot = { Only: 0, Sum: 0, Count: 1, Bounds: 2 } as const;

/** The memory of a data point's place and time, and of an attribute while its labels are built. */
const bytesOf = { point: 80, attribute: 16 } as const;

export class Translation {
  readonly #reader: ProtoReader;
  readonly #assembly: WriteAssembly;
  readonly #known: KnownPoints;
  readonly #rules: OtlpRules;
  readonly #fitTargetInfo: FitTargetInfo;
  readonly #point = new Point();
  /** The last metadata of a name wins. */
  readonly #metadata = new Map<string, BatchMetadata>();
  readonly #targetInfoAt: number[] = [];
  /** The positions of the samples that are to be added to totals. */
  readonly #deltas: { readonly from: number; readonly to: number }[] = [];
  #dropped: { points: number; readonly reason: string } | undefined;
  // The current resource and scope, once they are decoded.
  #resource: ResourceLabels | undefined;
  #scope: OtlpScope | undefined;
  /** The timestamps of all points of the current resource, including dropped ones. */
  readonly #times = new Set<number>();
  /** Where the series of the current point get a zero, or 0. */
  #zeroMs = 0;

  constructor(
    request: Uint8Array,
    assembly: WriteAssembly,
    known: KnownPoints,
    rules: OtlpRules,
    fitTargetInfo: FitTargetInfo,
  ) {
    this.#reader = new ProtoReader(request);
    this.#assembly = assembly;
    this.#known = known;
    this.#rules = rules;
    this.#fitTargetInfo = fitTargetInfo;
  }

  run(): DecodedOtlp {
    const assembly = this.#assembly;
    for (const at of readRequest(this.#reader)) this.#addResource(at);
    for (const metadata of this.#metadata.values()) assembly.addMetadata(metadata);
    let startTimes: Float64Array | undefined;
    for (const { from, to } of this.#deltas) {
      startTimes ??= new Float64Array(assembly.columns.count);
      startTimes.fill(deltaStartTime, from, to);
    }
    return { ...assembly.finish(startTimes), dropped: this.#dropped, targetInfoAt: this.#targetInfoAt };
  }

  #addResource(at: number): void {
    const known = this.#known;
    const scopes = readGroup(this.#reader, at, known.resource);
    known.recognize(known.resource);
    this.#resource = undefined;
    this.#times.clear();
    for (const scope of scopes) for (const metric of this.#readScope(scope)) this.#addMetric(metric);
    if (this.#times.size === 0) return;
    if (!known.findTargetInfo()) this.#defineTargetInfo(scopes);
    if (known.seriesCount === 0) return;
    this.#point.isStale = false;
    this.#zeroMs = 0;
    for (const timeMs of targetInfoTimes(this.#times, this.#rules.lookbackMs)) {
      this.#point.timestampMs = timeMs;
      this.#add(Slot.Only, 1);
    }
  }

  #readScope(at: number): number[] {
    const metrics = readGroup(this.#reader, at, this.#known.scope);
    this.#known.recognize(this.#known.scope);
    this.#scope = undefined;
    return metrics;
  }

  #readPoint(at: number, kind: MetricKind): Point {
    const point = this.#point;
    const previousMs = this.#times.size === 0 ? 0 : point.timestampMs;
    point.read(this.#reader, at, kind, this.#known.attributes);
    if (point.timestampMs !== previousMs && point.timestampMs !== 0) this.#times.add(point.timestampMs);
    return point;
  }

  #addMetric(at: number): void {
    const points = readMetric(this.#reader, at, this.#known.metric);
    this.#assembly.budget.take(points.length * bytesOf.point);
    const family = this.#known.family();
    const { kind, refusal, metadata, isSummed } = family;
    if (refusal !== undefined) this.#drop(refusal, kind === undefined ? 1 : points.length);
    else if (metadata.metric !== '') this.#metadata.set(metadata.metric, metadata);
    if (kind === undefined) return;
    const { columns } = this.#assembly;
    const from = columns.count;
    for (const point of isSummed ? this.#inTimeOrder(points, kind) : points) {
      const { isStale } = this.#readPoint(point, kind);
      // A delta without a value adds nothing, and must not end the total.
      if (refusal === undefined && !(isSummed && isStale)) this.#addPoint(family);
    }
    if (isSummed && columns.count > from) this.#deltas.push({ from, to: columns.count });
  }

  #inTimeOrder(points: number[], kind: MetricKind): number[] {
    if (points.length < 2) return points;
    return points
      .map((at) => ({ at, timeMs: this.#readPoint(at, kind).timestampMs }))
      .sort((a, b) => a.timeMs - b.timeMs)
      .map(({ at }) => at);
  }

  #addPoint(family: Family): void {
    const { kind } = family;
    const name = family.metadata.metric;
    this.#zeroMs = family.startsAtZero && !this.#point.isStale ? this.#point.startMs : 0;
    if (kind === 'gauge' || kind === 'sum') {
      this.#findOnlySeries(name);
      this.#add(Slot.Only, this.#point.value);
      if (kind === 'sum') this.#addExemplars();
    } else if (kind === 'summary') this.#addSummary(name);
    else if (kind === 'histogram' && !this.#rules.convertToNhcb) this.#addClassic(name);
    else this.#addNative(family);
  }

  #addSummary(name: string): void {
    const { sum, count, bounds, values } = this.#point;
    if (!this.#known.findPoint(bounds)) this.#defineWithBounds(name, name, 'quantile');
    this.#add(Slot.Sum, sum);
    this.#add(Slot.Count, count);
    for (let i = 0; i < values.length; i++) this.#add(Slot.Bounds + i, values.at(i));
  }

  #addClassic(name: string): void {
    const { sum, hasSum, count, bounds, values, exemplars } = this.#point;
    let explicit = Math.min(bounds.length, values.length);
    // That bucket is added below, from the count.
    if (explicit > 0 && bounds.at(explicit - 1) === Number.POSITIVE_INFINITY) explicit--;
    bounds.length = explicit;
    bounds.push(Number.POSITIVE_INFINITY);
    if (!this.#known.findPoint(bounds)) this.#defineWithBounds(name, `${name}_bucket`, 'le');
    if (hasSum) this.#add(Slot.Sum, sum);
    this.#add(Slot.Count, count);
    for (let i = 0, cumulative = 0; i < explicit; i++) {
      cumulative += values.at(i);
      this.#add(Slot.Bounds + i, cumulative);
    }
    this.#add(Slot.Bounds + explicit, count);
    if (exemplars.length === 0) return;
    const buckets = Array.from(bounds.view(), (bound, i) => ({ bound, slot: Slot.Bounds + i }));
    this.#addExemplars(buckets.sort((a, b) => a.bound - b.bound));
  }

  #addNative({ kind, metadata, isDelta }: Family): void {
    let histogram: FloatHistogram;
    try {
      histogram = (kind === 'histogram' ? fromExplicit : fromExponential)(this.#point, isDelta);
    } catch (error) {
      if (!(error instanceof HistogramError)) throw error;
      this.#drop(error.message);
      return;
    }
    this.#assembly.countObject();
    this.#assembly.countHistogram(histogram);
    this.#findOnlySeries(metadata.metric);
    const at = this.#addSample(Slot.Only, histogram);
    if (at >= 0) this.#assembly.columns.setHistogram(at, histogram);
    this.#addExemplars();
  }

  #add(slot: number, value: number): void {
    const at = this.#addSample(slot);
    if (at < 0) return;
    const { values } = this.#assembly.columns;
    if (this.#point.isStale) setStaleNaN(values, at);
    else values[at] = value;
  }

  /** Returns where the value belongs, or -1 if the series is not stored. */
  #addSample(slot: number, histogram?: FloatHistogram): number {
    const assembly = this.#assembly;
    const series = this.#known.series(slot);
    if (series === invalidSeries) {
      this.#drop('a series has labels that are not valid, or too large');
      return -1;
    }
    const { timestampMs } = this.#point;
    const first = assembly.columns.count;
    if (this.#zeroMs !== 0 && series >= 0) {
      if (histogram === undefined) assembly.addZeroSample(this.#zeroMs, timestampMs);
      else assembly.addZeroHistogram(this.#zeroMs, timestampMs, histogram);
    }
    const at = assembly.addSample(timestampMs);
    if (series === refusedSeries) {
      const { labels, reason } = this.#known.refusal(slot);
      assembly.refuseSeries(labels, at, reason);
      return -1;
    }
    if (series === droppedSeries) {
      assembly.dropSeries(at);
      return -1;
    }
    assembly.keepSeries(series, first, this.#known.source(slot));
    if (this.#known.isTargetInfo(slot)) this.#targetInfoAt.push(at);
    return at;
  }

  /** `buckets` are those of a classic histogram, ascending. An exemplar that cannot be stored is dropped. */
  #addExemplars(buckets?: readonly { readonly bound: number; readonly slot: number }[]): void {
    const reader = this.#reader;
    if (this.#point.exemplars.length === 0) return;
    const exemplars = this.#point.exemplars.flatMap((at) => {
      this.#assembly.countObject();
      // The search for its bucket takes time, which this limits too.
      this.#assembly.budget.take(buckets?.length ?? 0);
      const end = enter(reader, at);
      return decodeExemplar(reader.bytes.subarray(reader.at, end)) ?? [];
    });
    // The storage refuses an exemplar that is older than the last of its series.
    for (const exemplar of exemplars.sort((a, b) => a.timestampMs - b.timestampMs)) {
      const slot = buckets ? buckets.find(({ bound }) => exemplar.value <= bound)?.slot : Slot.Only;
      if (slot === undefined || this.#known.series(slot) < 0) continue;
      this.#assembly.addExemplar(exemplar);
      this.#assembly.keepSeries(this.#known.series(slot), this.#assembly.columns.count);
    }
  }

  #drop(reason: string, points = 1): void {
    if (points === 0) return;
    this.#dropped ??= { points: 0, reason };
    this.#dropped.points += points;
  }

  /** Undefined if the labels are not valid, or too large. */
  #labelsOf(...parts: Parameters<typeof seriesLabels>): Labels | undefined {
    const labels = seriesLabels(...parts);
    return this.#assembly.countSeries(labels?.flat ?? [...parts[0]].flat()) === undefined
      ? labels
      : undefined;
  }

  #findOnlySeries(name: string): void {
    if (!this.#known.findPoint()) this.#known.define([this.#labelsOf(this.#pointLabels(), name)]);
  }

  #defineWithBounds(name: string, boundedName: string, label: string): void {
    this.#assembly.expectSeries(this.#point.bounds.view().length);
    const base = this.#pointLabels();
    this.#known.define([
      this.#labelsOf(base, `${name}_sum`),
      this.#labelsOf(base, `${name}_count`),
      ...Array.from(this.#point.bounds.view(), (bound) =>
        this.#labelsOf(base, boundedName, [label, formatFloat(bound)]),
      ),
    ]);
  }

  #defineTargetInfo(scopes: readonly number[]): void {
    const base = this.#resourceLabels().ofTarget(this.#rules.keepIdentifyingAttributes);
    const info = base && this.#labelsOf(base, targetInfoName);
    const fitted = info && this.#fitTargetInfo(info, this.#allPointLabels(scopes));
    if (fitted === info) {
      this.#known.define(base === undefined ? [] : [info]);
      return;
    }
    if (fitted === undefined) this.#drop("the generated target_info is outside the writer's selectors");
    // It depends on the points of this request.
    this.#known.define(fitted === undefined ? [] : [fitted], false);
  }

  /** Reads the points of a resource again. Leaves out most that repeat the attributes of another. */
  *#allPointLabels(scopes: readonly number[]): Generator<Map<string, string>> {
    const known = this.#known;
    for (const scope of scopes) {
      const seen = new Set<number>();
      for (const metric of this.#readScope(scope)) {
        const points = readMetric(this.#reader, metric, known.metric);
        const { kind } = known.family();
        for (const point of points) {
          this.#readPoint(point, kind as MetricKind);
          const attributes = known.recognize(known.attributes);
          if (attributes < 0 || !seen.has(attributes)) yield this.#pointLabels();
          seen.add(attributes);
        }
      }
    }
  }

  #resourceLabels(): ResourceLabels {
    this.#resource ??= new ResourceLabels(decodeResource(this.#known.resource.bytes), this.#rules);
    return this.#resource;
  }

  #pointLabels(): Map<string, string> {
    this.#scope ??= decodeScope(this.#known.scope.bytes);
    const labels = this.#resourceLabels().ofPoint(
      decodeAttributes(this.#known.attributes.bytes),
      this.#scope,
    );
    this.#assembly.budget.take(labels.size * bytesOf.attribute);
    if (this.#rules.typeAndUnitLabels === true) {
      const { type, unit } = this.#known.family().metadata;
      if (type !== 'unknown') labels.set('__type__', type);
      // Prometheus translates the unit a second time, so `[s]` becomes `seconds`.
      if (unit !== '') labels.set('__unit__', unitName(unit));
    }
    return labels;
  }
}
