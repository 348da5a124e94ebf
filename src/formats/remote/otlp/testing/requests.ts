/** Random OTLP requests, rules and senders. They are made of few parts, so that many points differ in just one. */
import type { Random } from '../../../../lib/base/index.ts';
import { isStaleNaN, MatchType } from '../../../../lib/model/index.ts';
import type { WriteRules } from '../../write_rules.ts';
import type { OtlpRules } from '../family.ts';
import type { DecodedOtlp } from '../translate.ts';

type Json = Record<string, unknown>;

/** What Prometheus does when the section `otlp` says nothing. */
export const usualRules: OtlpRules = {
  withSuffixes: true,
  allowUtf8: false,
  sanitizeUnderscore: true,
  preserveUnderscores: true,
  promoteAll: false,
  resourceAttributes: [],
  promoteScope: false,
  keepIdentifyingAttributes: false,
  convertToNhcb: false,
  deltas: 'totals',
};

/** A copy that can be compared. */
export function contentOf({ batch, ...rest }: Pick<DecodedOtlp, 'batch'>): object {
  const samples = Array.from(batch.refs, (ref, at) => [
    ref,
    batch.timestamps[at],
    batch.startTimes?.[at] ?? 0,
    batch.histograms?.at(at) ?? (isStaleNaN(batch.values, at) ? 'stale' : batch.values[at]),
  ]);
  const exemplars = batch.exemplars?.map((exemplar) => ({ ...exemplar, labels: `${exemplar.labels}` }));
  return { ...rest, series: Array.from(batch.series, String), samples, exemplars, metadata: batch.metadata };
}

export class RandomOtlp {
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  rules(): OtlpRules {
    const flag = (): boolean => this.#one(true, false);
    return {
      withSuffixes: flag(),
      allowUtf8: flag(),
      sanitizeUnderscore: flag(),
      preserveUnderscores: flag(),
      promoteAll: flag(),
      resourceAttributes: this.#one([], ['host.name']),
      promoteScope: flag(),
      keepIdentifyingAttributes: flag(),
      convertToNhcb: flag(),
      deltas: this.#one<OtlpRules['deltas']>('totals', 'native'),
    };
  }

  sender(): WriteRules {
    return {
      tenant: this.#one(undefined, { label: this.#one('tenant', 'team'), value: this.#one('a', 'c') }),
      scope: this.#one(undefined, [[{ name: 'team', type: MatchType.NotEqual, value: this.#one('', 'b') }]]),
    };
  }

  /** As JSON. */
  request(): Json {
    const service = { 'service.name': 's', 'service.instance.id': '1' };
    const scope = (): Json =>
      this.#shuffled({
        scope: { name: this.#one('lib', ''), attributes: this.#attributes({}, { x: 'y' }) },
        schemaUrl: this.#one('', 'url'),
        metrics: this.#some(() => this.#metric()),
      });
    const resource = (): Json =>
      this.#shuffled({
        resource: {
          attributes: this.#attributes(
            { ...service, 'host.name': 'h' },
            { job: 'j' },
            service,
            { job: 'j', '': 'x' },
            {},
          ),
        },
        scopeMetrics: this.#some(scope),
      });
    return { resourceMetrics: this.#some(resource) };
  }

  #metric(): Json {
    const aggregationTemporality = this.#one(2, 1, 0, 300);
    const points = (own: () => Json): Json[] => this.#some(() => this.#point(own()));
    const number = (): Json => ({ ...this.#value(), exemplars: this.#exemplars() });
    const kinds: (() => Json)[] = [
      () => ({ histogram: { dataPoints: points(() => this.#explicit()), aggregationTemporality } }),
      () => ({
        sum: { aggregationTemporality, dataPoints: points(number), isMonotonic: this.#one(true, false) },
      }),
      () => ({
        exponentialHistogram: { dataPoints: points(() => this.#exponential()), aggregationTemporality },
      }),
      () => ({ summary: { dataPoints: points(() => this.#summary()) } }),
      () => ({ gauge: { dataPoints: points(number) } }),
      () => ({}),
    ];
    return this.#shuffled({
      name: this.#one('a.b', 'a_b', 'target_info', ''),
      unit: this.#one('', 's'),
      description: this.#one('', 'größe'),
      ...this.#one(...kinds)(),
    });
  }

  #point(own: Json): Json {
    return this.#shuffled({
      ...own,
      attributes: this.#attributes(
        { team: 'a' },
        { team: 'b' },
        {},
        { team: 'a', le: '1', _u__v: 'é' },
        { '': 'x' },
      ),
      timeUnixNano: this.#one('1700000000123999999', '1700000000124000000', '0', '18446744073709551615'),
      flags: this.#one(0, 2, 1),
    });
  }

  #value(): Json {
    return this.#one<Json>(
      { asDouble: this.#random.next() * 3 },
      { asInt: '-9007199254740995' },
      { asInt: '1' },
      {},
    );
  }

  #explicit(): Json {
    const bucketCounts = this.#counts(this.#one(3, 1, 0));
    return {
      count: sumOf(bucketCounts),
      ...this.#one<Json>({ sum: 2.5 }, {}),
      bucketCounts,
      explicitBounds: this.#one([1, 2], [1, 3], [2, 1], [1, 1], []),
      exemplars: this.#exemplars(),
    };
  }

  #exponential(): Json {
    const [positive, negative] = [this.#counts(12), this.#counts(this.#one(0, 4))];
    return {
      count: sumOf([...positive, ...negative]) + this.#one(1, 1, 0),
      zeroCount: 1,
      sum: 4,
      scale: this.#one(3, 9, 20, -5),
      positive: { offset: this.#one(-5, 0, 7), bucketCounts: positive },
      ...(negative.length > 0 && { negative: { bucketCounts: negative } }),
      exemplars: this.#exemplars(),
    };
  }

  #summary(): Json {
    const quantileValues = this.#some(() => ({ quantile: this.#one(0.5, 0), value: this.#random.next() }));
    return { count: 2, sum: 3, quantileValues };
  }

  #exemplars(): Json[] {
    const exemplar = (): Json => ({
      ...this.#value(),
      timeUnixNano: '1700000000000000000',
      traceId: this.#one('ab', '00').repeat(16),
      filteredAttributes: this.#attributes({}, { user: 'u' }, { long: 'x'.repeat(100) }),
    });
    return this.#one(false, true) ? this.#some(exemplar) : [];
  }

  #counts(length: number): number[] {
    return Array.from({ length }, () => this.#one(0, 1, 300));
  }

  #attributes(...choices: Record<string, string>[]): Json[] {
    return Object.entries(this.#one(...choices)).map(([key, stringValue]) => ({
      key,
      value: { stringValue },
    }));
  }

  /** Sometimes with the fields in reverse order. */
  #shuffled(message: Json): Json {
    return this.#one(false, false, true) ? Object.fromEntries(Object.entries(message).reverse()) : message;
  }

  #some(make: () => Json): Json[] {
    return Array.from({ length: this.#one(2, 1, 3, 0) }, make);
  }

  /** Earlier choices are more likely. */
  #one<T>(...choices: T[]): T {
    return choices[Math.floor(this.#random.next() ** 1.5 * choices.length)] as T;
  }
}

const sumOf = (counts: readonly number[]): number => counts.reduce((sum, count) => sum + count, 0);
