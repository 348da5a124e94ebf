/** An export as the OpenMetrics text that `promtool tsdb create-blocks-from openmetrics` reads. */
import type { Writable } from 'node:stream';
import {
  formatTimestamp,
  isStaleNaN,
  isValidLabelName,
  isValidMetricName,
  type Labels,
  metricNameLabel,
  type SeriesColumns,
} from '../../../lib/model/index.ts';
import { counted } from '../progress.ts';
import type { ExportOutput } from './output.ts';

const bufferLength = 64 * 1024;

export class TextOutput implements ExportOutput {
  readonly #stream: Writable;
  #text = '';
  #histograms = 0;
  #nameless = 0;

  constructor(stream: Writable) {
    this.#stream = stream;
    // The callback of the failed write reports it.
    stream.on('error', () => {});
  }

  async add({ labels, timestamps, values, histograms }: SeriesColumns): Promise<number> {
    if (labels.metricName === '') {
      this.#nameless += timestamps.length;
      return 0;
    }
    const series = seriesText(labels);
    let count = 0;
    for (let i = 0; i < timestamps.length; i++) {
      const histogram = histograms?.at(i);
      if (histogram?.isStale === false) this.#histograms++;
      // As NaN, a staleness marker would become a sample.
      if (histogram || isStaleNaN(values, i)) continue;
      this.#text += `${series} ${valueText(values[i] as number)} ${secondsText(timestamps[i] as number)}\n`;
      count++;
      if (this.#text.length >= bufferLength) await this.#flush();
    }
    return count;
  }

  endDay(): number {
    return 0;
  }

  async finish(): Promise<readonly string[]> {
    this.#text += '# EOF\n';
    await this.#flush();
    const skipped = [
      ...(this.#histograms > 0 ? [counted(this.#histograms, 'native histogram sample')] : []),
      ...(this.#nameless > 0 ? [`${counted(this.#nameless, 'sample')} without a metric name`] : []),
    ];
    return skipped.map(
      (what) =>
        `Skipped ${what}, which OpenMetrics text cannot hold. Use --format=blocks to export everything.`,
    );
  }

  /** Without `# EOF`, no reader takes the text for complete. */
  abandon(): void {}

  #flush(): Promise<void> {
    const text = this.#text;
    this.#text = '';
    return new Promise((resolve, reject) =>
      this.#stream.write(text, (error) => (error ? reject(error) : resolve())),
    );
  }
}

function seriesText(labels: Labels): string {
  const name = labels.metricName;
  const isClassic = isValidMetricName(name, 'legacy');
  const parts = isClassic ? [] : [quoted(name)];
  for (const [label, value] of labels) {
    if (label !== metricNameLabel)
      parts.push(`${isValidLabelName(label, 'legacy') ? label : quoted(label)}=${quoted(value)}`);
  }
  return `${isClassic ? name : ''}${parts.length === 0 ? '' : `{${parts.join(',')}}`}`;
}

function quoted(text: string): string {
  return `"${text.replaceAll(/["\\]/g, '\\$&').replaceAll('\n', '\\n')}"`;
}

function valueText(value: number): string {
  if (value === Infinity || value === -Infinity) return value > 0 ? '+Inf' : '-Inf';
  return Object.is(value, -0) ? '-0' : String(value);
}

/** Readers multiply by 1000 and truncate, which can lose a millisecond unless a digit is added. */
function secondsText(timeMs: number): string {
  const text = formatTimestamp(timeMs);
  return Math.trunc((timeMs / 1000) * 1000) === timeMs ? text : `${text}1`;
}
