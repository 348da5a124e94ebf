/**
 * Label sets, names and values of what several blocks hold, without reading a page. Where every series of a block
 * counts, names and values come from its dictionary and no series is looked at.
 */
import { inSlices, type Pace, type SortedPage, sortInSteps } from '../../../../lib/base/index.ts';
import { type Labels, labelTextBytes, type Matcher, metricNameLabel } from '../../../../lib/model/index.ts';
import type { FoundLabels, LabelQuery } from '../../label_query.ts';
import { type Block, selectionKey } from '../block.ts';
import { covers, deletesAll, type Tombstone } from '../format/tombstone.ts';
import type { LabelSpan } from '../index/index_reader.ts';
import { blocksAtOnceMax, keptTextsMax } from '../limits.ts';
import { inTurn, mapAtOnce, mapPaced } from '../pace.ts';
import { SharedFindings } from './shared_findings.ts';

/** What is asked for, of which blocks. */
export interface Listing {
  readonly blocks: readonly Block[];
  readonly tombstones: readonly Tombstone[];
  readonly matchers: readonly Matcher[];
  readonly fromMs: number;
  readonly toMs: number;
  readonly pace: Pace;
}

type Range = Pick<Listing, 'fromMs' | 'toMs'>;
type Texts = Pick<FoundLabels, 'add'>;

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

/** Whether all series of the block count, whatever their times. */
function isInside({ header }: Block, { fromMs, toMs }: Range): boolean {
  return header.minTimeMs >= fromMs && header.maxTimeMs <= toMs;
}

/** As `listLabels` of blocks without deletions, if that needs no read and no pause. Returns whether it did. */
export function addKnownLabels(blocks: readonly Block[], query: LabelQuery, found: FoundLabels): boolean {
  const key = labelsKey(query.name, query.matchers);
  const inside = blocks.filter((block) => isInside(block, query));
  const texts = inside.length === 0 ? [] : new SharedFindings(inside).known<readonly string[]>(key);
  if (texts === undefined || texts.length > stepsAtOnce) return false;
  const spans: LabelSpan[] = [];
  for (const block of blocks) {
    if (isInside(block, query)) continue;
    const known = block.source.known<readonly LabelSpan[]>(key);
    if (known === undefined || known.length > stepsAtOnce) return false;
    spans.push(...known);
  }
  for (const text of texts) found.add(text);
  addSpans(spans, query, found);
  return true;
}

/** Adds the values that a label has in `listSeries(...)`, or without a name the names of all labels. */
export async function listLabels(
  name: string | undefined,
  listing: Listing,
  found: FoundLabels,
): Promise<void> {
  const inside: Block[] = [];
  const reading: (() => Promise<void>)[] = [];
  for (const block of listing.blocks) {
    if (listing.tombstones.some((tombstone) => covers(tombstone, block.header)))
      reading.push(() => addUndeleted(name, { ...listing, blocks: [block] }, found));
    else if (isInside(block, listing)) inside.push(block);
    else reading.push(() => addMatching(name, block, listing, found));
  }
  const kinds: (() => Promise<unknown>)[] = [
    () => addInside(name, { ...listing, blocks: inside }, found),
    () => mapAtOnce(reading, blocksAtOnceMax, (read) => inTurn(listing.pace, read)),
  ];
  await mapAtOnce(kinds, kinds.length, (add) => add());
}

/**
 * Adds the labels of blocks that lie inside the range and have no deletions. They are cached as one list, which serves
 * a moving range until a block crosses its edge. The list is sorted, so that sorting the result only has to merge the
 * shards.
 */
async function addInside(name: string | undefined, listing: Listing, found: FoundLabels): Promise<void> {
  const { blocks, matchers, pace } = listing;
  const key = labelsKey(name, matchers);
  const all = new SharedFindings(blocks);
  const known = blocks.length === 0 ? [] : all.known<readonly string[]>(key);
  if (known !== undefined) return addTexts(known, pace, found);
  const distinct = new Set<string>();
  const collected: Texts = {
    add: (text) => void (distinct.size < keptTextsMax ? distinct : found).add(text),
  };
  const read = (block: Block): Promise<void> =>
    matchers.length === 0 && block.share === undefined
      ? addDictionary(name, block, pace, collected)
      : addMatching(name, block, listing, collected);
  let texts: string[];
  try {
    await mapAtOnce(blocks, blocksAtOnceMax, (block) => inTurn(pace, () => read(block)));
  } finally {
    // Beside an unreadable block the others still count. The order only saves work later, so it need not be byte order.
    texts = [...distinct].sort();
    await addTexts(texts, pace, found);
  }
  if (texts.length < keptTextsMax)
    all.keep(key, { value: texts, bytes: texts.reduce((sum, text) => sum + labelTextBytes(text), 0) });
}

async function addUndeleted(name: string | undefined, listing: Listing, found: FoundLabels): Promise<void> {
  for await (const some of listSeries(listing))
    await mapPaced(some, (labels) => found.addOf(labels, name), listing.pace);
}

async function addDictionary(
  name: string | undefined,
  { index }: Block,
  pace: Pace,
  found: Texts,
): Promise<void> {
  await addTexts(
    await (name === undefined ? index.labelNames() : index.labelValues(name, pace)),
    pace,
    found,
  );
}

async function addTexts(texts: readonly string[], pace: Pace, found: Texts): Promise<void> {
  await mapPaced(texts, (text) => found.add(text), pace);
}

/** What is cached does not depend on the time range, so that it serves a dashboard whose range moves. */
async function addMatching(
  name: string | undefined,
  { index, source }: Block,
  listing: Listing,
  found: Texts,
): Promise<void> {
  const { matchers, pace } = listing;
  const spans = await source.derived(labelsKey(name, matchers), async () => {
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

function addSpans(spans: readonly LabelSpan[], { fromMs, toMs }: Range, found: Texts): void {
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
    if (compare(items[i - 1] as T, items[i] as T) > 0)
      return inSlices(sortInSteps([...items], compare), pace);
    if (i % stepsAtOnce === 0) await pace.pauseIfDue();
  }
  return [...items];
}
