/**
 * Partial aggregates on the wire.
 *
 *     version, op, startMs, stepMs (64-bit floats), varint steps, texts of warnings and infos, from version 4 notes of pairs,
 *     in version 5 a table of the combinations of the reported labels,
 *     varints of the samples looked at, the most held at once, of these the shared ones, the series read; ms of work (64-bit
 *     float),
 *     flags: with 1 a varint of the samples looked at for each step, with 2 a varint of the samples read, with both also of each step,
 *     1 and the parameter of all steps or 0, the label that values become,
 *     varint groups, table of the groups' labels and then of all members' labels, per group: dropName, state
 *
 * A state is written and read by its own class in eval/aggregate, in columns (columns.ts).
 */

import {
  boundedCount,
  checkVersion,
  readLabelTable,
  readLabelTableInSteps,
  readNumbers,
  seriesObjectBytes,
  writeLabelTable,
  writeLabelTableInSteps,
  writeNumbers,
} from '../../../formats/series/index.ts';
import { atOnce, ByteFormatError, ByteReader, ByteWriter, type Steps } from '../../../lib/base/index.ts';
import type { Labels } from '../../../lib/model/index.ts';
import type { AggregateOp } from '../../../lib/promql/index.ts';
import type { PartialAggregate } from '../distribute/partial.ts';
import { AggregateState } from '../eval/aggregate/aggregate_state.ts';
import type { ReadContext, Setup } from '../eval/aggregate/group_state.ts';
import { stateKinds } from '../eval/aggregate/states.ts';
import { cellBytes } from '../eval/column_bytes.ts';
import type { PairNote } from '../eval/pair_notes.ts';
import { endsSeriesStep } from '../eval/values.ts';
import type { SampleStats } from '../types.ts';

const partialVersion = 3;
/** Written only for results with pair notes, which few queries have, so that older nodes can read all others. */
const withPairsVersion = 4;
/** Written only if the request names labels to report. */
const withCombinationsVersion = 5;

/** The index is the wire code. Codes are never reused. */
const partialOps: readonly AggregateOp[] = [
  'sum',
  'avg',
  'count',
  'group',
  'min',
  'max',
  'stddev',
  'stdvar',
  'topk',
  'bottomk',
  'limitk',
  'limit_ratio',
  'count_values',
  'quantile',
];

/** Columns times steps beyond this are refused when decoding, before memory is taken for them: 600 MB. */
const cellsMax = 1 << 26;
/** The step limit of a query. */
const stepsMax = 1 << 20;
const firstBytesMax = 1 << 20;

export function encodePartial(partial: PartialAggregate): Uint8Array<ArrayBuffer> {
  return atOnce(encodePartialInSteps(partial));
}

export function* encodePartialInSteps({
  startMs,
  stepMs,
  state,
  warnings,
  infos,
  pairNotes,
  samples,
  combinations,
}: PartialAggregate): Steps<Uint8Array<ArrayBuffer>> {
  const { steps, parameter, label } = state.setup;
  const groups = state.groups.values();
  // A constant group takes a few bytes at any number of steps, and even unused buffers bring on full collections.
  const writer = new ByteWriter(Math.min(256 + groups.length * (64 + steps * 8), firstBytesMax));
  const plainVersion = pairNotes.length > 0 ? withPairsVersion : partialVersion;
  const version = combinations.length > 0 ? withCombinationsVersion : plainVersion;
  writer.u8(version);
  writer.u8(partialOps.indexOf(state.op));
  writer.f64(startMs);
  writer.f64(stepMs);
  writer.varint(steps);
  writeTexts(writer, warnings);
  writeTexts(writer, infos);
  if (version >= withPairsVersion) writePairNotes(writer, pairNotes);
  if (version >= withCombinationsVersion) yield* writeLabelTableInSteps(writer, combinations);
  writeSamples(writer, samples);
  writer.u8(parameter.length > 0 ? 1 : 0);
  if (parameter.length > 0) writeNumbers(writer, parameter, new Uint8Array(steps).fill(1));
  writer.text(label);
  writer.varint(groups.length);
  const sets = state.groups.keys().slice();
  let count = 0;
  for (const group of groups) {
    const settling = group.state.settle?.();
    if (settling !== undefined) yield* settling;
    for (const labels of group.state.memberLabels()) sets.push(labels);
    if (endsSeriesStep(count++, steps)) yield;
  }
  yield* writeLabelTableInSteps(writer, sets);
  for (const group of groups) {
    writer.u8(group.dropName ? 1 : 0);
    const writing = group.state.write(writer);
    if (writing !== undefined) yield* writing;
    if (endsSeriesStep(count++, steps)) yield;
  }
  return writer.bytes.subarray(0, writer.length);
}

/**
 * `like` is another partial aggregate of the same fragment. Throws ByteFormatError on bytes that are no partial aggregate
 * of a known version, or of another fragment than `like`.
 */
export function decodePartial(bytes: Uint8Array, like?: PartialAggregate): PartialAggregate {
  return atOnce(decodePartialInSteps(bytes, like));
}

export function* decodePartialInSteps(bytes: Uint8Array, like?: PartialAggregate): Steps<PartialAggregate> {
  const reader = new ByteReader(bytes);
  const version =
    [withPairsVersion, withCombinationsVersion].find((one) => one === bytes[0]) ?? partialVersion;
  checkVersion(reader, version, 'a partial aggregate');
  const op = partialOps[reader.u8()];
  if (op === undefined) throw new ByteFormatError('the operator of a partial aggregate is not known here');
  const startMs = reader.f64();
  const stepMs = reader.f64();
  const steps = reader.varint();
  if (steps > stepsMax) throw new ByteFormatError(`${steps} steps are too many`);
  const warnings = readTexts(reader);
  const infos = readTexts(reader);
  const pairNotes = version >= withPairsVersion ? readPairNotes(reader) : [];
  const combinations = version >= withCombinationsVersion ? yield* readLabelTableInSteps(reader) : [];
  const samples = readSamples(reader, steps);
  const setup = readSetup(reader, steps, needsParameter(op));
  const state = new AggregateState(op, like?.state.setup ?? setup);
  const partial = { startMs, stepMs, state, warnings, infos, pairNotes, samples, combinations };
  if (like !== undefined) checkAlike(partial, setup, like);
  yield* readGroups(reader, state);
  if (reader.remaining > 0) throw new ByteFormatError(`${reader.remaining} bytes follow a partial aggregate`);
  return partial;
}

function needsParameter(op: AggregateOp): boolean {
  return op === 'quantile' || op === 'topk' || op === 'bottomk' || op === 'limitk' || op === 'limit_ratio';
}

function readSetup(reader: ByteReader, steps: number, needsNumbers: boolean): Setup {
  const hasNumbers = reader.u8() === 1;
  if (hasNumbers !== (needsNumbers && steps > 0))
    throw new ByteFormatError('a parameter is missing or too much');
  const parameter = hasNumbers ? readNumbers(reader, new Uint8Array(steps).fill(1)) : new Float64Array(0);
  return { steps, parameter, label: reader.text() };
}

function checkAlike(partial: PartialAggregate, setup: Setup, like: PartialAggregate): void {
  const isSame =
    partial.startMs === like.startMs &&
    partial.stepMs === like.stepMs &&
    setup.steps === like.state.setup.steps &&
    setup.label === like.state.setup.label &&
    partial.state.op === like.state.op;
  if (!isSame) throw new ByteFormatError('a partial aggregate is not of the fragment that was asked for');
}

function* readGroups(reader: ByteReader, state: AggregateState): Steps<void> {
  const count = boundedCount(reader);
  const sets = yield* readLabelTableInSteps(reader);
  if (count > sets.length) throw new ByteFormatError(`${count} groups have ${sets.length} label sets`);
  let next = count;
  let cells = 0;
  const context: ReadContext = {
    ...state.setup,
    reader,
    nextLabels: (): Labels => {
      const labels = sets[next++];
      if (labels === undefined) throw new ByteFormatError('a series has no labels');
      return labels;
    },
    claim: (columns) => {
      cells += columns * state.setup.steps;
      if (state.keepsColumns)
        state.setup.charge?.(columns * (seriesObjectBytes + state.setup.steps * cellBytes));
      if (cells > cellsMax) throw new ByteFormatError('a partial aggregate is too large');
    },
  };
  for (const labels of sets.slice(0, count)) {
    const dropName = reader.u8() === 1;
    if (state.groups.get(labels) !== undefined) throw new ByteFormatError('a group is there twice');
    state.setup.charge?.(state.groupBytes(labels));
    const read = stateKinds[state.op].read(context);
    state.groups.set(labels, { labels, dropName, state: 'next' in read ? yield* read : read });
    if (endsSeriesStep(state.groups.size, state.setup.steps)) yield;
  }
}

function writeTexts(writer: ByteWriter, texts: readonly string[]): void {
  writer.varint(texts.length);
  for (const text of texts) writer.text(text);
}

function readTexts(reader: ByteReader): string[] {
  const count = boundedCount(reader);
  const texts: string[] = [];
  for (let i = 0; i < count; i++) texts.push(reader.text());
  return texts;
}

function writePairNotes(writer: ByteWriter, notes: readonly PairNote[]): void {
  writeLabelTable(
    writer,
    notes.map(({ labels }) => labels),
  );
  for (const { severity, text, span, steps } of notes) {
    writer.u8(severity === 'warning' ? 1 : 0);
    writer.text(text);
    for (const number of [span.start, span.end, steps.length, ...steps]) writer.varint(number);
  }
}

function readPairNotes(reader: ByteReader): PairNote[] {
  return readLabelTable(reader).map((labels) => ({
    labels,
    severity: reader.u8() === 1 ? 'warning' : 'info',
    text: reader.text(),
    span: { start: reader.varint(), end: reader.varint() },
    steps: Array.from({ length: boundedCount(reader) }, () => reader.varint()),
  }));
}

const hasSteps = 1;
const hasReads = 2;

function writeSamples(writer: ByteWriter, samples: SampleStats): void {
  const { totalSamples, peakSamples, peakShared, series, workMs, samplesPerStep, samplesRead } = samples;
  writer.varint(totalSamples);
  writer.varint(peakSamples);
  writer.varint(peakShared);
  writer.varint(series);
  writer.f64(workMs);
  writer.u8((samplesPerStep === undefined ? 0 : hasSteps) | (samplesRead === undefined ? 0 : hasReads));
  for (const count of samplesPerStep ?? []) writer.varint(count);
  if (samplesRead === undefined) return;
  writer.varint(samplesRead);
  for (const step of samplesPerStep?.keys() ?? []) writer.varint(samples.readPerStep?.[step] ?? 0);
}

function readSamples(reader: ByteReader, steps: number): SampleStats {
  const totals = {
    totalSamples: reader.varint(),
    peakSamples: reader.varint(),
    peakShared: reader.varint(),
    series: reader.varint(),
    workMs: reader.f64(),
  };
  if (totals.peakShared > totals.peakSamples || !(totals.workMs >= 0))
    throw new ByteFormatError('counts of samples that can not be');
  const flags = reader.u8();
  if (flags > (hasSteps | hasReads)) throw new ByteFormatError('unknown counts of samples');
  const perStep = (): Float64Array => Float64Array.from({ length: steps }, () => reader.varint());
  return {
    ...totals,
    ...((flags & hasSteps) !== 0 && { samplesPerStep: perStep() }),
    ...((flags & hasReads) !== 0 && { samplesRead: reader.varint() }),
    ...(flags === (hasSteps | hasReads) && { readPerStep: perStep() }),
  };
}
