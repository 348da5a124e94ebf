/** Label sets as they are sent: with external labels, relabeled, and with each label pair encoded once. */

import { ProtoWriter } from '../../formats/remote/index.ts';
import { Labels, metricNameLabel } from '../../lib/model/index.ts';

/** In place of a series that `write_relabel_configs` drop. */
export const droppedSeries = -2;

export type Rewrite = (labels: Labels) => Labels | undefined;

export class SeriesTable {
  /** A series is an offset here: the size of its encoded labels, their number, then the number of each pair. */
  series: Uint32Array = new Uint32Array(1024);
  seriesCount = 0;
  /** Whether any series has `__type__` or `__unit__`. */
  hasTypeLabels = false;
  /** Pairs as `labels` fields of remote write 1.0. Pair `n` ends where pair `n + 1` starts. */
  readonly encoded: ProtoWriter = new ProtoWriter();
  readonly pairStarts: number[] = [0];
  readonly names: string[] = [];
  readonly values: string[] = [];
  readonly #pairs = new Map<string, Map<string, number>>();
  readonly #rewrite: Rewrite;
  #length = 0;

  constructor(rewrite: Rewrite) {
    this.#rewrite = rewrite;
  }

  add(labels: Labels): number {
    this.seriesCount++;
    return this.addRewritten(this.#rewrite(labels) ?? Labels.empty);
  }

  /** For labels that are derived from those of a series in the table. */
  addRewritten({ flat }: Labels): number {
    if (flat.length === 0) return droppedSeries;
    const at = this.#length;
    const count = flat.length / 2;
    this.#length += 2 + count;
    if (this.#length > this.series.length) {
      const grown = new Uint32Array(Math.ceil(this.#length * 1.5));
      grown.set(this.series);
      this.series = grown;
    }
    let bytes = 0;
    for (let i = 0; i < count; i++) {
      const pair = this.#pair(flat[2 * i] as string, flat[2 * i + 1] as string);
      this.series[at + 2 + i] = pair;
      bytes += (this.pairStarts[pair + 1] as number) - (this.pairStarts[pair] as number);
    }
    this.series[at] = bytes;
    this.series[at + 1] = count;
    return at;
  }

  label(series: number, name: string = metricNameLabel): string {
    const end = series + 2 + (this.series[series + 1] as number);
    for (let at = series + 2; at < end; at++) {
      const pair = this.series[at] as number;
      if (this.names[pair] === name) return this.values[pair] as string;
    }
    return '';
  }

  labels(series: number): Labels {
    const pairs = this.series.subarray(series + 2, series + 2 + (this.series[series + 1] as number));
    return Labels.fromSortedFlat(
      [...pairs].flatMap((pair) => [this.names[pair] as string, this.values[pair] as string]),
    );
  }

  #pair(name: string, value: string): number {
    let byValue = this.#pairs.get(name);
    if (byValue === undefined) {
      byValue = new Map();
      this.#pairs.set(name, byValue);
      this.hasTypeLabels ||= name === '__type__' || name === '__unit__';
    }
    const known = byValue.get(value);
    if (known !== undefined) return known;
    byValue.set(value, this.names.length);
    writeLabel(this.encoded, name, value);
    this.pairStarts.push(this.encoded.length);
    this.values.push(value);
    return this.names.push(name) - 1;
  }
}

/** Field 1 of a series or an exemplar in remote write 1.0. */
export function writeLabel(writer: ProtoWriter, name: string, value: string): void {
  const start = writer.open(0x0a);
  writer.text(0x0a, name);
  writer.text(0x12, value);
  writer.close(start);
}
