/** Regular expressions on the metric name, which select the metrics that no list has named. */
import type { TimeRange } from '../../../../formats/prometheus_files/index.ts';
import { Matcher, MatchType, metricNameLabel, quoteMeta } from '../../../../lib/model/index.ts';
import type { Protocol } from './protocol.ts';
import { SourceError } from './source_error.ts';

/** Keeps a selector well below the 16 KiB that VictoriaMetrics allows, also if it has two such lists. */
const listLengthMax = 5_000;

const onName = (type: MatchType, pattern: string): Matcher => Matcher.create(type, metricNameLabel, pattern);

export const anyName: Matcher = onName(MatchType.Regexp, '(?s).+');

/** Whether a matcher for this name selects it. A server may have replaced bytes that are not UTF-8. */
export const isSelectable = (name: string): boolean => name.isWellFormed() && !name.includes('\ufffd');

/** Matches the names that sort after `before`, and are at least the shortest beginning of `name` that does. */
function patternFrom(name: string, before: string): string {
  const [own, other] = [[...name], [...before]];
  const beginning = own.slice(0, own.findIndex((char, i) => char !== other[i]) + 1);
  const pattern = beginning.reduceRight((rest, char) => {
    const code = `\\x{${char.codePointAt(0)?.toString(16)}}`;
    return `(?:${code}${rest}|[^\\x00-${code}].*)`;
  }, '.*');
  return `(?s)${pattern}`;
}

/**
 * Selectors of which each name matches exactly one, unless it is empty or among `names`, which are sorted and distinct.
 * Each covers a section of the alphabet, and excludes the names in it.
 */
export function otherNames(names: readonly string[]): Matcher[][] {
  const sections: string[][] = [];
  let length = Infinity;
  for (const name of names) {
    if (length + name.length > listLengthMax) {
      sections.push([]);
      length = 0;
    }
    sections.at(-1)?.push(name);
    length += name.length + 1;
  }
  if (sections.length === 0) return [[anyName]];
  const starts = sections.map(([first = ''], i) =>
    i === 0 ? anyName.value : patternFrom(first, sections[i - 1]?.at(-1) ?? ''),
  );
  return sections.map((section, i) => [
    onName(MatchType.Regexp, starts[i] as string),
    ...starts.slice(i + 1, i + 2).map((next) => onName(MatchType.NotRegexp, next)),
    onName(MatchType.NotRegexp, section.map(quoteMeta).join('|')),
  ]);
}

/** Finds out whether the source selects metrics only by their exact names. */
export class NamePatterns {
  areRefused = false;
  readonly #protocol: Protocol;
  readonly #warnings: Set<string>;

  constructor(protocol: Protocol, warnings: Set<string>) {
    this.#protocol = protocol;
    this.#warnings = warnings;
  }

  /** Whether a request with a pattern failed for that reason: the source then refuses the simplest one, but not a name. */
  async explain(error: unknown, { maxMs }: TimeRange, signal: AbortSignal): Promise<boolean> {
    if (!isRefusal(error)) return false;
    const refuses = async (...names: string[]): Promise<boolean> => {
      const matchers = [Matcher.oneOf(metricNameLabel, new Set(names))];
      const selection = { matchers, range: { minMs: maxMs, maxMs }, isDivisible: false };
      try {
        await this.#protocol.read(selection, { chunks() {}, columns() {} }, signal);
        return false;
      } catch (failure) {
        if (isRefusal(failure)) return true;
        throw failure;
      }
    };
    this.areRefused ||= (await refuses('up', 'ALERTS')) && !(await refuses('up'));
    if (this.areRefused) {
      this.#warnings.add(
        'The source refuses a regular expression on __name__, so the import can read and count only the metrics that its label API lists.',
      );
    }
    return this.areRefused;
  }
}

const isRefusal = (error: unknown): boolean =>
  error instanceof SourceError && error.kind === 'fatal' && (error.status === 400 || error.status === 422);
