/** One `remote_read` source. */

import { readChunk, Samples } from '../../formats/prometheus_files/index.ts';
import {
  chunkedSeries,
  encodeReadRequest,
  type RemoteReadConfig,
  type RemoteSelection,
  sampledSeries,
} from '../../formats/remote/index.ts';
import { type Clock, InputBudget, Pace } from '../../lib/base/index.ts';
import { BodyBeginning, type Reply, shownUrl, statusText } from '../../lib/http/index.ts';
import {
  type Labels,
  labelsLength,
  type Matcher,
  MatchType,
  type SeriesColumns,
} from '../../lib/model/index.ts';
import { Endpoint, type EndpointDeps } from '../endpoint.ts';
import type { ReadMetrics } from './metrics.ts';

export interface Selection extends RemoteSelection {
  /** Throws to end a selection that takes too much memory. */
  readonly charge?: (bytes: number) => void;
}

/** The size limit of a response, both before and after decompression. */
const responseBytesMax = 256 << 20;
const errorLengthMax = 256;
const sampleBytes = 16;
const headers = {
  'content-type': 'application/x-protobuf',
  'accept-encoding': 'snappy',
  'x-prometheus-remote-read-version': '0.1.0',
};

const responseTypeOf = (response: Reply): 'sampled' | 'chunked' =>
  String(response.headers['content-type']).startsWith('application/x-streamed-protobuf')
    ? 'chunked'
    : 'sampled';

export class Source {
  readonly config: RemoteReadConfig;
  readonly url: string;
  readonly #externalLabels: readonly [string, string][];
  readonly #endpoint: Endpoint;
  readonly #metrics: ReadMetrics;
  readonly #clock: Clock;
  #running = 0;
  #isRetired = false;

  constructor(
    config: RemoteReadConfig,
    externalLabels: Readonly<Record<string, string>>,
    deps: EndpointDeps & { readonly metrics: ReadMetrics },
  ) {
    this.config = config;
    this.url = shownUrl(config.url);
    this.#externalLabels = config.filterExternalLabels ? Object.entries(externalLabels) : [];
    this.#endpoint = new Endpoint(config, deps);
    this.#metrics = deps.metrics;
    this.#clock = deps.clock;
  }

  /** Whether the selector has all of `required_matchers`. */
  serves(matchers: readonly Matcher[]): boolean {
    return Object.entries(this.config.requiredMatchers).every(([name, value]) =>
      matchers.some((one) => one.type === MatchType.Equal && one.name === name && one.value === value),
    );
  }

  /** Series sorted by labels, without the external labels that the selector did not name. */
  async select(selection: Selection, signal: AbortSignal): Promise<SeriesColumns[]> {
    const added = this.#externalLabels.filter(
      ([name]) => !selection.matchers.some((one) => one.name === name),
    );
    const matchers = [
      ...selection.matchers,
      ...added.map(([name, value]) => ({ type: MatchType.Equal, name, value })),
    ];
    const { type, body } = await this.#request(encodeReadRequest({ ...selection, matchers }), signal);
    const removed = new Set(added.map(([name]) => name));
    const pace = new Pace(this.#clock, signal);
    const series: SeriesColumns[] = [];
    const samples = new Samples();
    const decoded = type === 'chunked' ? this.#fromChunks(body, samples) : fromSamples(body, samples);
    for (const labels of decoded) {
      samples.restrict(0, { minMs: selection.fromMs, maxMs: selection.toMs }, []);
      samples.sort();
      selection.charge?.(samples.length * sampleBytes + labelsLength(labels.flat));
      const view = samples.columns(labels.without(removed));
      // With this hint, Prometheus sends series without samples.
      if (samples.length > 0 || selection.func === 'series')
        series.push({ ...view, timestamps: view.timestamps.slice(), values: view.values.slice() });
      samples.truncate(0);
      if (pace.due) await pace.pause();
    }
    return series.sort((a, b) => a.labels.compare(b.labels));
  }

  /** Closes the connections once running queries have ended. */
  retire(): void {
    this.#isRetired = true;
    if (this.#running === 0) this.#endpoint.close();
  }

  async #request(request: Uint8Array, signal: AbortSignal): Promise<{ type: string; body: Buffer }> {
    const received = new BodyBeginning(responseBytesMax, new InputBudget('the response'));
    const finish = this.#metrics.begin({ remote_name: this.config.name, url: this.url });
    let response: Reply | undefined;
    this.#running++;
    try {
      response = await this.#endpoint.post(request, headers, () => received.take, signal);
    } finally {
      finish(response && { response_type: responseTypeOf(response), code: response.status });
      if (--this.#running === 0 && this.#isRetired) this.#endpoint.close();
    }
    const body = received.bytes;
    if (response.status < 200 || response.status > 299) {
      const text = body.toString('utf8', 0, errorLengthMax).trim();
      throw new Error(`server returned HTTP status ${statusText(response.status)}: ${text}`);
    }
    if (received.isCut) throw new Error(`the response is larger than ${responseBytesMax >> 20} MiB`);
    const contentType = String(response.headers['content-type']);
    if (!/^application\/x-(streamed-)?protobuf/.test(contentType))
      throw new Error(`unsupported content type: ${contentType}`);
    return { type: responseTypeOf(response), body };
  }

  /** Yields the labels of each series while `into` holds its samples. */
  *#fromChunks(body: Uint8Array, into: Samples): Generator<Labels> {
    for (const { labels, chunks } of chunkedSeries(body, this.config.chunkedReadLimitBytes)) {
      const budget = new InputBudget('a series of the response');
      for (const { encoding, data } of chunks) {
        const before = into.length;
        readChunk(encoding, data, 0, data.length, into);
        budget.take(2 * sampleBytes * (into.length - before));
      }
      yield labels;
    }
  }
}

function* fromSamples(body: Uint8Array, into: Samples): Generator<Labels> {
  for (const { labels, timestamps, values, histograms } of sampledSeries(body, responseBytesMax)) {
    const words = new Int32Array(values.buffer);
    for (let i = 0; i < timestamps.length; i++) {
      const histogram = histograms?.at(i) ?? null;
      if (histogram !== null) into.addHistogram(timestamps[i] as number, histogram, 0);
      else into.addFloat(timestamps[i] as number, words[2 * i + 1] as number, words[2 * i] as number, 0);
    }
    yield labels;
  }
}
