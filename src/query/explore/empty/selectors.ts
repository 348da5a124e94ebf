/** Why a selector returns nothing: its metric name, one of its matchers, or the time. */
import { inSlices, nearest } from '../../../lib/base/index.ts';
import { formatDuration, Matcher, MatchType, metricNameLabel, quoteGo } from '../../../lib/model/index.ts';
import { type MatrixSelector, printExpr, type VectorSelector } from '../../promql/index.ts';
import { instantAt, type Period, type Reader, selectorText } from '../reader.ts';
import type { Range } from '../types.ts';
import { type Finding, hasSeries, listText } from './finding.ts';
import { asPattern, withPattern } from './patterns.ts';

/** How far the search goes beyond what the query reads. A name that never existed would otherwise open every block. */
const horizonMs = 30 * 86_400_000;
const candidatesMax = 50_000;
const labelsTriedMax = 50;
const precisionMs = 1_000;

type Selector = VectorSelector | MatrixSelector;

const vectorOf = (node: Selector): VectorSelector => (node.kind === 'matrix' ? node.selector : node);

const timeText = (timeMs: number): string =>
  `${new Date(timeMs).toISOString().slice(0, 19).replace('T', ' ')} UTC`;

/** Formats a duration with its two largest units. */
const roughDuration = (ms: number): string =>
  /^(\d+[a-z]+){1,2}/.exec(formatDuration(Math.max(1, Math.round(ms / 1000)) * 1000))?.[0] ?? '';

class SelectorSearch {
  readonly #node: Selector;
  readonly #reader: Reader;
  readonly #read: Period;
  readonly #searched: Period;

  constructor(node: Selector, read: Period, reader: Reader) {
    this.#node = node;
    this.#reader = reader;
    this.#read = read;
    this.#searched = { fromMs: read.fromMs - horizonMs, toMs: read.toMs + horizonMs };
  }

  async finding(): Promise<Finding> {
    const { matchers } = vectorOf(this.#node);
    if (await this.#exists(matchers)) return this.#byTime(matchers);
    // A selector must begin with a matcher that excludes series without its label.
    const rank = (one: Matcher): number => (one.matches('') ? 2 : Number(one.name !== metricNameLabel));
    const ordered = matchers.toSorted((a, b) => rank(a) - rank(b));
    let count = 1;
    while (count < ordered.length && (await this.#exists(ordered.slice(0, count)))) count++;
    const [matcher, others] = [ordered[count - 1] as Matcher, ordered.slice(0, count - 1)];
    return matcher.name === metricNameLabel && count === 1
      ? this.#byName(matcher)
      : this.#byMatcher(matcher, others);
  }

  async #exists(matchers: readonly Matcher[]): Promise<boolean> {
    for (const period of [this.#read, this.#searched])
      if ((await this.#reader.series(matchers, period, 1)).length > 0) return true;
    return false;
  }

  /** Looks up the query's time range first, then the whole search range. */
  async #known(lookup: (period: Period) => Promise<string[]>): Promise<string[]> {
    const found = await lookup(this.#read);
    return found.length > 0 ? found : lookup(this.#searched);
  }

  #values(label: string, matchers: readonly Matcher[]): Promise<string[]> {
    return this.#known((period) => this.#reader.labelValues(label, matchers, period, candidatesMax));
  }

  #nearest(text: string, candidates: readonly string[]): Promise<string | undefined> {
    return inSlices(nearest(text, candidates), this.#reader.pace);
  }

  /** The selector with another matcher in place of `old`, or without it. */
  #replaced(old: Matcher, next: Matcher | undefined): string {
    const [node, vector] = [this.#node, vectorOf(this.#node)];
    const matchers = vector.matchers.flatMap((one) => (one === old ? (next ?? []) : one));
    const newName = next?.type === MatchType.Equal && /^[a-zA-Z_:][\w:]*$/.test(next.value) ? next.value : '';
    const selector = { ...vector, matchers, name: old.name === metricNameLabel ? newName : vector.name };
    return printExpr(node.kind === 'matrix' ? { ...node, selector } : selector);
  }

  async #byName(matcher: Matcher): Promise<Finding> {
    const found = { node: this.#node, cause: 'metric' } as const;
    const names = await this.#values(metricNameLabel, []);
    if (matcher.type !== MatchType.Equal) {
      const pattern = withPattern(matcher, names);
      const message = `No metric name matches ${quoteGo(matcher.value)}. ${pattern?.hint ?? ''}`.trim();
      return { ...found, message, replacement: pattern && this.#replaced(matcher, pattern.matcher) };
    }
    const message = `No metric is named ${matcher.value}`;
    const has = (suffix: string): boolean => names.includes(matcher.value + suffix);
    if (has('_bucket') || (has('_sum') && has('_count'))) {
      const kind = has('_bucket') ? 'classic histogram' : 'summary';
      return {
        ...found,
        message: `${message}. It is a ${kind}, whose series end in ${listText(['_bucket', '_count', '_sum'].filter(has))}.`,
        family: { name: matcher.value, hasBuckets: has('_bucket') },
      };
    }
    const name = await this.#nearest(matcher.value, names);
    if (name !== undefined) {
      const replacement = this.#replaced(matcher, Matcher.create(MatchType.Equal, metricNameLabel, name));
      return { ...found, message: `${message}. The nearest name is ${name}.`, replacement };
    }
    const longer = names.filter((one) => one.includes(matcher.value));
    const hint = longer.length > 0 ? ` These names contain it: ${listText(longer)}.` : '';
    return { ...found, message: `${message} within 30 days of this time.${hint}` };
  }

  async #byMatcher(matcher: Matcher, others: readonly Matcher[]): Promise<Finding> {
    const { name, type, value } = matcher;
    const [first, ...rest] = others;
    const isNamed = first?.name === metricNameLabel && first.type === MatchType.Equal;
    const selector = isNamed
      ? first.value + (rest.length > 0 ? selectorText(rest) : '')
      : selectorText(others);
    const subject = first === undefined ? 'all series' : `all series of ${selector}`;
    const found = (hint: string, replacement?: string): Finding => ({
      node: this.#node,
      cause: 'matcher',
      message: `${matcher} excludes ${subject}. ${hint}`,
      replacement,
    });
    const values = await this.#values(name, others);
    if (values.length === 0) {
      const names = (
        await this.#known((period) => this.#reader.labelNames(others, period, candidatesMax))
      ).filter((one) => one !== metricNameLabel);
      const known = `They have no label ${name}${names.length > 0 ? `, only ${listText(names)}` : ''}.`;
      const label = await this.#nearest(name, names);
      const moved = await this.#onOtherLabels(matcher, names, others);
      const [only, second] = moved.some((one) => one.name === label)
        ? moved.filter((one) => one.name === label)
        : moved;
      // Without the matcher, the query would return series that it was written to exclude.
      if (only === undefined)
        return found(known, label && this.#replaced(matcher, Matcher.create(type, label, value)));
      const hint = `${known} The value occurs in ${listText(moved.map((one) => one.name))}.`;
      return found(hint, second === undefined ? this.#replaced(matcher, only) : undefined);
    }
    const known = `The values of ${name} are ${listText(values.map(quoteGo))}.`;
    if (/\$\{?[a-zA-Z_]/.test(value))
      return found(
        `${value} looks like a dashboard variable, which has no value here. ${known} Without the matcher, all of them are selected.`,
        first && this.#replaced(matcher, undefined),
      );
    const pattern = withPattern(matcher, values);
    if (pattern !== undefined)
      return found(`${pattern.hint} ${known}`, this.#replaced(matcher, pattern.matcher));
    const isOneValue = type === MatchType.Equal || (type === MatchType.Regexp && !/[|*+?[]/.test(value));
    const close = isOneValue ? await this.#nearest(value, values) : undefined;
    return found(known, close && this.#replaced(matcher, Matcher.create(MatchType.Equal, name, close)));
  }

  /** The matcher for each label that has its value. */
  async #onOtherLabels(
    { type, value }: Matcher,
    labels: readonly string[],
    others: readonly Matcher[],
  ): Promise<Matcher[]> {
    if (type !== MatchType.Equal && type !== MatchType.Regexp) return [];
    const moved: Matcher[] = [];
    for (const label of labels.slice(0, labelsTriedMax)) {
      const [matcher, values] = [Matcher.create(type, label, value), await this.#values(label, others)];
      const working = values.some((one) => matcher.matches(one)) ? matcher : asPattern(label, value, values);
      // A bucket's bound equals a status code or a port only by accident.
      if (working !== undefined && label !== 'le') moved.push(working);
    }
    return moved;
  }

  /** The distance from `edgeMs` to the nearest sample before it (-1) or after it (1). */
  async #distanceToSample(selector: string, edgeMs: number, direction: 1 | -1): Promise<number | undefined> {
    const isWithin = (ms: number): Promise<boolean> =>
      hasSeries(
        `last_over_time(${selector}[${ms}ms])`,
        instantAt(direction < 0 ? edgeMs : edgeMs + ms),
        this.#reader,
      );
    const limitMs = direction < 0 ? edgeMs - this.#searched.fromMs : horizonMs;
    // Doubling keeps the span of samples that is read within about the distance to them.
    let [near, far] = [0, 64 * precisionMs];
    for (; !(await isWithin(far)); [near, far] = [far, 2 * far]) if (far > limitMs) return undefined;
    while (far - near > precisionMs) {
      const middle = (near + far) / 2;
      if (await isWithin(middle)) far = middle;
      else near = middle;
    }
    return near;
  }

  async #byTime(matchers: readonly Matcher[]): Promise<Finding> {
    const found = (message: string): Finding => ({ node: this.#node, cause: 'time', message });
    const { fromMs, toMs } = this.#read;
    const selector = selectorText(matchers);
    const before = await this.#distanceToSample(selector, toMs, -1);
    if (before === undefined) {
      const after = await this.#distanceToSample(selector, toMs, 1);
      if (after === undefined)
        return found('The series exist, but have no sample within 30 days of this time.');
      return found(
        `The first sample is from ${timeText(toMs + after)}, ${roughDuration(after)} after this time.`,
      );
    }
    const last = `The last sample is from ${timeText(toMs - before)}, ${roughDuration(before)} before this time.`;
    if (toMs - before <= fromMs) return found(last);
    const isOneStep = this.#node.kind === 'vector' && toMs - fromMs <= this.#reader.lookbackMs;
    return found(
      isOneStep
        ? `${last} The series were then marked stale, as happens when a target is down or stops exposing them.`
        : `${last} No step of the query falls on the samples; use a shorter step.`,
    );
  }
}

/** The time that the selector reads. */
export const periodOf = (node: Selector, range: Range, reader: Reader): Promise<Period> =>
  reader.periodRead(node.kind === 'matrix' ? `last_over_time(${printExpr(node)})` : printExpr(node), range);

export async function explainSelector(node: Selector, range: Range, reader: Reader): Promise<Finding> {
  return new SelectorSearch(node, await periodOf(node, range, reader), reader).finding();
}
