/**
 * Label sets, names and values of what several blocks hold, without reading a page. Where every series of a block
 * counts, names and values come from its dictionary and no series is looked at.
 */
import { inSlices, type Pace, type SortedPage, sortInSteps } from '../../../lib/base/index.ts';
import { type Labels, type Matcher, metricNameLabel } from '../../../lib/model/index.ts';
import type { FoundLabels, LabelQuery } from '../label_query.ts';
import { type Block, selectionKey } from './block.ts';
import type { LabelSpan } from './index_reader.ts';
import { blocksAtOnceMax } from './limits.ts';
import { inTurn, mapAtOnce, mapPaced } from './pace.ts';
import type { SharedFindings } from './shared_findings.ts';
import { covers, deletesAll, type Tombstone } from './tombstone.ts';

/** What is asked for, of which blocks. */
export interface Listing {
  readonly blocks: readonly Block[];
  readonly tombstones: readonly Tombstone[];
  readonly matchers: readonly Matcher[];
  readonly fromMs: number;
  readonly toMs: number;
  readonly pace: Pace;
}

/** Steps between two looks at the clock. */
const stepsAtOnce = 256;
/** What a LabelSpan takes beside its characters. */
const spanBytes = 120;

/** The label sets in batches, block by block. A series comes once for each of its blocks. */
async function* listSeries(listing: Listing): AsyncGenerator<Labels[]> {
  const { matchers, fromMs, toMs, pace } = listing;
  for (const { index, header } of listing.blocks) {
    const active = listing.tombstones.filter((tombstone) => covers(tombstone, header));
    for await (const some of index.describeInBatches(await index.find(matchers, pace), fromMs, toMs, pace)) {
      const found: Labels[] = [];
      for (const { labels, minTimeMs, maxTimeMs } of some) {
        const asked = { minTimeMs: Math.max(fromMs, minTimeMs), maxTimeMs: Math.min(toMs, maxTimeMs) };
        if (!deletesAll(labels, asked, active)) found.push(labels);
        if (active.length > 0) await pace.pauseIfDue();
      }
      yield found;
    }
  }
}

export async function addListedSeries(listing: Listing, found: SortedPage<Labels>): Promise<void> {
  const blocks = listing.blocks.filter(({ index }) => index.mayHave(listing.matchers));
  for (const [at, block] of blocks.entries()) {
    if (at % blocksAtOnceMax === 0)
      for (const next of blocks.slice(at, at + blocksAtOnceMax))
        if (next.inBucket !== undefined) next.index.prefetch();
    for await (const some of listSeries({ ...listing, blocks: [block] })) {
      await inSlices(found.add(some), listing.pace);
      const last = some.at(-1);
      if (last !== undefined && found.endsBefore(last) && (await isInLabelOrderFrom(last, block))) break;
    }
  }
}

/** Blocks are sorted by metric name first. That is label order, except for unnamed series and labels that sort before the name. */
async function isInLabelOrderFrom({ metricName }: Labels, { index }: Block): Promise<boolean> {
  return metricName !== '' && (await index.labelNames()).every((name) => name >= metricNameLabel);
}

/** Selection keys start with a label name or a quote, so the two kinds never meet in the cache. */
function labelsKey(name: string | undefined, matchers: readonly Matcher[]): string {
  return `[${name?.length ?? -1}]${name ?? ''}${selectionKey(matchers)}`;
}

/** As `listLabels` of blocks without deletions, if that needs no read. Returns whether it did. */
export function addKnownLabels(all: SharedFindings, query: LabelQuery, found: FoundLabels): boolean {
  const spans = all.known<readonly LabelSpan[]>(labelsKey(query.name, query.matchers));
  if (spans !== undefined) addSpans(spans, query, found);
  return spans !== undefined;
}

/** Adds the values that a label has in `listSeries(...)`, or without a name the names of all labels. */
export async function listLabels(
  name: string | undefined,
  listing: Listing,
  found: FoundLabels,
  all: SharedFindings,
): Promise<void> {
  const { tombstones, matchers, fromMs, toMs } = listing;
  const key = labelsKey(name, matchers);
  const spans: LabelSpan[] = [];
  const reading: (() => Promise<void>)[] = [];
  for (const block of listing.blocks) {
    const { header, source } = block;
    if (tombstones.some((tombstone) => covers(tombstone, header))) {
      reading.push(() => addUndeleted(name, { ...listing, blocks: [block] }, found));
    } else if (
      matchers.length === 0 &&
      block.share === undefined &&
      header.minTimeMs >= fromMs &&
      header.maxTimeMs <= toMs
    ) {
      reading.push(() => addDictionary(name, block, listing.pace, found));
    } else {
      const known = source.known<readonly LabelSpan[]>(key);
      if (known !== undefined && known.length <= stepsAtOnce) spans.push(...known);
      else reading.push(() => addMatching(name, key, block, listing, found));
    }
  }
  addSpans(spans, listing, found);
  if (reading.length > 0) await mapAtOnce(reading, blocksAtOnceMax, (read) => inTurn(listing.pace, read));
  else all.keep(key, { value: spans, bytes: bytesOfSpans(spans) });
}

async function addUndeleted(name: string | undefined, listing: Listing, found: FoundLabels): Promise<void> {
  for await (const some of listSeries(listing))
    await mapPaced(some, (labels) => found.addOf(labels, name), listing.pace);
}

async function addDictionary(
  name: string | undefined,
  { index }: Block,
  pace: Pace,
  found: FoundLabels,
): Promise<void> {
  const texts = await (name === undefined ? index.labelNames() : index.labelValues(name, pace));
  await mapPaced(texts, (text) => found.add(text), pace);
}

/** What is cached does not depend on the time range, so that it serves a dashboard whose range moves. */
async function addMatching(
  name: string | undefined,
  key: string,
  { index, source }: Block,
  listing: Listing,
  found: FoundLabels,
): Promise<void> {
  const { matchers, pace } = listing;
  const spans = await source.derived(key, async () => {
    const value = await index.labelSpans(name, await index.find(matchers, pace), pace);
    return { value, bytes: bytesOfSpans(value) };
  });
  for (let at = 0; at < spans.length; at += stepsAtOnce) {
    addSpans(spans.slice(at, at + stepsAtOnce), listing, found);
    await pace.pauseIfDue();
  }
}

function bytesOfSpans(spans: readonly LabelSpan[]): number {
  return spans.reduce((sum, { text }) => sum + text.length + spanBytes, 0);
}

function addSpans(
  spans: readonly LabelSpan[],
  { fromMs, toMs }: Pick<Listing, 'fromMs' | 'toMs'>,
  found: FoundLabels,
): void {
  for (const { text, minTimeMs, maxTimeMs } of spans)
    if (minTimeMs <= toMs && maxTimeMs >= fromMs) found.add(text);
}

/** Sorts in slices, unless nothing is to be done. */
export async function sortedBy<T>(
  items: readonly T[],
  compare: (a: T, b: T) => number,
  pace: Pace,
): Promise<T[]> {
  for (let i = 1; i < items.length; i++) {
    if (compare(items[i - 1] as T, items[i] as T) > 0) return sortPaced(items, compare, pace);
    if (i % stepsAtOnce === 0) await pace.pauseIfDue();
  }
  return [...items];
}

async function sortPaced<T>(items: readonly T[], compare: (a: T, b: T) => number, pace: Pace): Promise<T[]> {
  const sorting = sortInSteps([...items], compare);
  let step = sorting.next();
  for (; step.done !== true; step = sorting.next()) await pace.pauseIfDue();
  return step.value;
}
