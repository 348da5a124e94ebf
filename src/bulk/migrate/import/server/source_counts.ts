/** Lets the source count its samples with PromQL, which shares neither the label API's index nor the download's encoding. */
import type { TimeRange } from '../../../../formats/prometheus_files/index.ts';
import type { Matcher } from '../../../../lib/model/index.ts';
import { formHeaders, lengthOf, secondsOf, selectorOf, wholeResultParameters } from './protocol.ts';
import { SourceError } from './source_error.ts';
import { completeData, parseEnvelope, type SourceServer, wholeBody } from './source_server.ts';

/** Keeps a query well below the 16 KiB that VictoriaMetrics allows. */
const queryLengthMax = 12_000;

export class SourceCounts {
  readonly #server: SourceServer;
  readonly #warnings: Set<string>;
  /** Whether a range includes its start, as before Prometheus 3. Undefined until a count has differed. */
  #includesStart: boolean | undefined;
  #hasWarned = false;

  constructor(server: SourceServer, warnings: Set<string>) {
    this.#server = server;
    this.#warnings = warnings;
  }

  /**
   * The samples that the selectors have in `range`. `count_over_time` drops the metric name and then refuses equal label sets,
   * so a selector should match one metric at most. `expected` only saves a request.
   */
  async count(
    selectors: readonly (readonly Matcher[])[],
    range: TimeRange,
    expected: number,
    isDivisible: boolean,
    signal: AbortSignal,
  ): Promise<number> {
    const includedStart = this.#includesStart === true;
    const lengthMs = Math.max(1, lengthOf(range) - Number(includedStart));
    const queries: string[] = [];
    for (const matchers of selectors) {
      const term = `(sum(count_over_time(${selectorOf(matchers)}[${lengthMs}ms])) or vector(0))`;
      const fits = (queries.at(-1)?.length ?? Infinity) + term.length <= queryLengthMax;
      queries.push(fits ? `${queries.pop()}+${term}` : term);
    }
    let count = 0;
    for (const query of queries) count += await this.#value(query, range.maxMs, isDivisible, signal);
    if (count <= expected || includedStart) return count;
    const wholeSecondMs = range.maxMs - (range.maxMs % 1000);
    this.#includesStart ??=
      (await this.#value('count_over_time(vector(1)[1s:1s])', wholeSecondMs, false, signal)) === 2;
    return this.#includesStart ? this.count(selectors, range, expected, isDivisible, signal) : count;
  }

  #value(query: string, timeMs: number, isDivisible: boolean, signal: AbortSignal): Promise<number> {
    const form = new URLSearchParams({
      query,
      time: secondsOf(timeMs),
      // Thanos would otherwise be free to count downsampled data, and VictoriaMetrics to reuse an earlier result.
      max_source_resolution: '0s',
      nocache: '1',
      ...wholeResultParameters,
    });
    const read = (body: Buffer): number => {
      const { warnings = [], ...envelope } = parseEnvelope(body);
      // A Prometheus warns of a remote_read source that is down, and still counts all of its own samples.
      if (warnings.length > 0 && !this.#hasWarned)
        this.#warnings.add(`The source warns when it counts its samples: ${warnings[0]}`);
      this.#hasWarned ||= warnings.length > 0;
      const data = completeData(envelope) as { result?: { value?: [number, string] }[] } | undefined;
      const value = Number(data?.result?.[0]?.value?.[1]);
      if (!Number.isSafeInteger(value))
        throw new SourceError('fatal', 'the response has no count of samples');
      return value;
    };
    const request = { path: '/api/v1/query', headers: formHeaders, body: String(form), isDivisible };
    return this.#server.request(request, () => wholeBody(read), signal);
  }
}
