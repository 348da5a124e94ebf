/**
 * Series whose values are functions of the scrape's number, so that any period can be generated without the one before,
 * and every program gets the same samples.
 */
export type LabelSet = Readonly<Record<string, string>>;

export const intervalMs = 30_000;
/** The number of the scrape interval that contains the time. */
export const tickOf = (timeMs: number): number => Math.floor(timeMs / intervalMs);

export interface Series {
  readonly name: string;
  /** As exposed, without the target's labels. */
  readonly labels: LabelSet;
  readonly kind: 'constant' | 'gauge' | 'counter';
  /** A constant's value, a gauge's mean or a counter's increase per scrape, in units. */
  readonly size: number;
  /** Units in an exposed 1, such as 100 for CPU ticks, or 1/4096 for pages. */
  readonly per: number;
  /** For a histogram bucket: one in so many observations is above its bound. */
  readonly oneAboveIn: number;
  readonly seed: number;
  /** Its stored labels as remote write has them, once they were needed. */
  encoded: Uint8Array | undefined;
}

/** In [0, 1). */
export function noise(a: number, b: number): number {
  let hash = Math.imul(a, 0x9e3779b1) ^ Math.imul(b, 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 16), 0x7feb352d);
  hash = Math.imul(hash ^ (hash >>> 15), 0x846ca68b);
  return ((hash ^ (hash >>> 16)) >>> 0) / 2 ** 32;
}

export function randomText(seed: number, length: number, alphabet = '0123456789abcdef'): string {
  return Array.from({ length }, (_, i) => alphabet[Math.floor(noise(seed, i) * alphabet.length)]).join('');
}

/** `age` counts the scrapes since the series began. */
export function valueAt({ kind, size, per, oneAboveIn, seed }: Series, age: number): number {
  if (kind === 'constant') return size;
  if (kind === 'gauge')
    return Math.floor(size * (0.95 + 0.09 * noise(~seed, age >> 4) + 0.01 * noise(seed, age))) / per;
  const total = Math.floor(size * (age + 0.5 * noise(seed, age)));
  return (total - Math.floor(total / oneAboveIn)) / per;
}

/** Collects series. Sizes are typical: each gauge and counter gets between half and one and a half times as much. */
export class SeriesList {
  readonly series: Series[] = [];
  readonly #seed: number;

  constructor(seed: number) {
    this.#seed = seed;
  }

  constant(name: string, value: number, labels: LabelSet = {}): void {
    this.series.push({ ...this.#next('constant', name, value, labels, 1), size: value });
  }

  gauge(name: string, mean: number, labels: LabelSet = {}, per = 1): void {
    this.series.push(this.#next('gauge', name, mean, labels, per));
  }

  counter(name: string, perSecond: number, labels: LabelSet = {}, per = 1): void {
    this.series.push(this.#next('counter', name, (perSecond * intervalMs) / 1000, labels, per));
  }

  /** One series for each state, of which the current one is 1. */
  states(name: string, label: string, all: string, current: string, labels: LabelSet): void {
    for (const state of all.split(' '))
      this.constant(name, Number(state === current), { ...labels, [label]: state });
  }

  /** A classic histogram. Each bucket takes two thirds of the observations that are above the one before. */
  histogram(name: string, bounds: string, perSecond: number, labels: LabelSet = {}): void {
    const count = this.#next('counter', `${name}_count`, (perSecond * intervalMs) / 1000, labels, 1);
    const bucket = { ...count, name: `${name}_bucket` };
    for (const [i, le] of bounds.split(' ').entries())
      this.series.push({ ...bucket, labels: { ...labels, le }, oneAboveIn: 3 ** (i + 1) });
    this.series.push({ ...bucket, labels: { ...labels, le: '+Inf' } });
    this.counter(`${name}_sum`, perSecond * Number.parseFloat(bounds), labels, 1e9);
    this.series.push(count);
  }

  #next(kind: Series['kind'], name: string, typical: number, labels: LabelSet, per: number): Series {
    const random = noise(this.#seed, this.series.length);
    const size = typical * per * (0.5 + random);
    const seed = Math.floor(random * 2 ** 30);
    return { name, labels, kind, size, per, oneAboveIn: Number.POSITIVE_INFINITY, seed, encoded: undefined };
  }
}
