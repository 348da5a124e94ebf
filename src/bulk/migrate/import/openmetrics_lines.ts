/** Parses an OpenMetrics file piece by piece, with the parser of scrapes, and sorts its samples by day and group. */

import {
  type ExpositionSink,
  OpenMetricsReader,
  plainExposition,
  SampleNumber,
} from '../../../collect/scrape/index.ts';
import { RecordSample } from '../../../formats/prometheus_files/index.ts';
import { ByteReader, ByteWriter, errorText } from '../../../lib/base/index.ts';
import {
  ByteTable,
  decodeUtf8,
  Labels,
  readLabels,
  setNormalNaN,
  writeLabels,
} from '../../../lib/model/index.ts';
import type { SourceDay } from './periods.ts';
import type { Scope } from './scope.ts';
import type { SeriesSorter } from './series_sorter.ts';
import { dayMs, groupCount } from './source.ts';

const eof = Buffer.from('# EOF\n');
const byteOrderMark = Buffer.from('\ufeff');
const lineFeed = 0x0a;
/** Beyond either limit, the known series are forgotten and parsed again as they come. */
const knownSeriesMax = 400_000;
const knownLabelBytesMax = 30 * 1024 * 1024;

interface KnownSeries {
  /** The offset of its encoded labels, or -1 if it is not selected. */
  readonly labelsAt: number;
  readonly group: number;
  /** The day in whose partition it was last defined. */
  day: number;
}

export class OpenMetricsLines {
  /** Those to import. */
  samples = 0;
  readonly days: Map<number, SourceDay> = new Map();
  readonly #scope: Scope;
  readonly #sorter: SeriesSorter;
  readonly #sample = new RecordSample();
  readonly #value = new Float64Array(1);
  readonly #words = new Int32Array(this.#value.buffer);
  readonly #labels = new ByteWriter();
  #ids = new ByteTable(0);
  #series: KnownSeries[] = [];
  #line = 0;
  /** Repeated at the start of each piece, because the type decides how `le` and `quantile` are read. */
  #typeLine: Uint8Array = new Uint8Array(0);
  #hasEnded = false;

  constructor(scope: Scope, sorter: SeriesSorter) {
    this.#scope = scope;
    this.#sorter = sorter;
  }

  /** `given` consists of whole lines. Throws with the number of the first bad line. */
  parse(given: Buffer): void {
    const piece = withoutEditorMarks(given, this.#line === 0);
    if (this.#hasEnded && piece.every((byte) => byte === lineFeed)) return;
    if (this.#hasEnded) throw new Error(`line ${this.#line + 1}: unexpected data after # EOF`);
    if (this.#series.length > knownSeriesMax || this.#labels.length > knownLabelBytesMax) {
      this.#labels.reset();
      this.#ids = new ByteTable(0);
      this.#series = [];
    }
    const end = piece.findLastIndex((byte) => byte !== lineFeed) + 2;
    this.#hasEnded = piece.subarray(piece.lastIndexOf(lineFeed, Math.max(0, end - 2)) + 1, end).equals(eof);
    const body = Buffer.concat([
      this.#typeLine,
      ...(this.#hasEnded ? [piece.subarray(0, end)] : [piece, eof]),
    ]);
    if (this.#typeLine.length > 0) this.#line--;
    try {
      new OpenMetricsReader(body, this.#sink, plainExposition).read(body.length);
    } catch (error) {
      throw new Error(`line ${this.#line + 1}: ${errorText(error)}`);
    }
  }

  end(): void {
    if (!this.#hasEnded) throw new Error(`no "# EOF" after line ${this.#line}; the file may be truncated`);
  }

  readonly #sink: ExpositionSink = {
    expectedEnd: () => -1,
    expectedId: -1,
    toldEnd: () => -1,
    toldType: '',
    text: decodeUtf8,
    find: (body, start, end) => this.#ids.find(body, start, end),
    define: (body, start, end, flat) => {
      const pairs = Array.from(
        { length: flat.length / 2 },
        (_, i) => flat.slice(2 * i, 2 * i + 2) as [string, string],
      );
      const labels = this.#scope.admit(Labels.fromPairs(pairs));
      const labelsAt = labels === undefined ? -1 : this.#labels.length;
      if (labels !== undefined) writeLabels(this.#labels, labels);
      this.#series.push({ labelsAt, group: labels === undefined ? 0 : this.#scope.groupOf(labels), day: -1 });
      return this.#ids.add(body, start, end);
    },
    sample: (id, numbers) => this.#add(id, numbers),
    histogram: () => {},
    exemplar: () => {
      this.#scope.findings.warnings.add('Skipping the exemplars in the file: only samples are imported.');
    },
    metadata: (kind, body, { start, end }) => {
      if (kind === 'type') this.#typeLine = Buffer.from(body.subarray(start, end + 1));
      this.#line++;
    },
  };

  #add(id: number, numbers: Float64Array): void {
    const timeMs = numbers[SampleNumber.timestampMs] as number;
    if (Number.isNaN(timeMs)) throw new Error('expected a timestamp in seconds after the value');
    this.#line++;
    const series = this.#series[id] as KnownSeries;
    if (series.labelsAt < 0 || !this.#scope.admitTime(timeMs)) return;
    const number = Math.floor(timeMs / dayMs);
    const partition = number * groupCount + series.group;
    if (series.day !== number) {
      series.day = number;
      const labels = readLabels(new ByteReader(this.#labels.bytes.subarray(series.labelsAt)));
      this.#sorter.addSeries(partition, id, labels);
      if (!this.days.has(number)) this.days.set(number, { number, samples: new Float64Array(groupCount) });
    }
    const { samples } = this.days.get(number) as SourceDay;
    samples[series.group] = (samples[series.group] as number) + 1;
    this.samples++;
    const sample = this.#sample;
    const value = numbers[SampleNumber.value] as number;
    if (Number.isNaN(value)) setNormalNaN(this.#value, 0);
    else this.#value[0] = value;
    sample.ref = id;
    sample.timeMs = timeMs;
    sample.low = this.#words[0] as number;
    sample.high = this.#words[1] as number;
    this.#sorter.addSample(partition, sample, false);
  }
}

/** Without a byte order mark at the start of the file, and without carriage returns before line feeds. */
function withoutEditorMarks(piece: Buffer, isFirst: boolean): Buffer {
  const rest =
    isFirst && piece.subarray(0, byteOrderMark.length).equals(byteOrderMark)
      ? piece.subarray(byteOrderMark.length)
      : piece;
  return rest.includes('\r') ? Buffer.from(rest.toString('latin1').replaceAll('\r\n', '\n'), 'latin1') : rest;
}
