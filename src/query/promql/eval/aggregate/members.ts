/** Encodes the series that an aggregation selects. Their labels are encoded separately. */

import { readNumbers, readSteps, writeNumbers, writeSteps } from '../../../../formats/series/index.ts';
import { ByteFormatError, type ByteReader, type ByteWriter, type Steps } from '../../../../lib/base/index.ts';
import {
  HistogramColumn,
  HistogramRow,
  readSoundHistogram,
  writeHistogramRow,
} from '../../../../lib/model/index.ts';
import type { StepSeries } from '../../types.ts';
import { endsSeriesStep } from '../values.ts';
import type { ReadContext } from './group_state.ts';

const flags = { dropName: 1, histograms: 2 } as const;

/**
 *     whether histograms were ignored, varint members, per member:
 *     flags, steps with values, values; with flag 2 the steps that have histograms, and these
 */
export function* writeMembers(
  writer: ByteWriter,
  members: readonly StepSeries[],
  ignored: boolean,
): Steps<void> {
  writer.u8(ignored ? 1 : 0);
  writer.varint(members.length);
  let count = 0;
  for (const { values, present, histograms, dropName } of members) {
    if (endsSeriesStep(count++, present.length)) yield;
    writer.u8((dropName === true ? flags.dropName : 0) | (histograms === undefined ? 0 : flags.histograms));
    writeSteps(writer, present);
    writeNumbers(writer, values, present);
    if (histograms !== undefined) writeStepHistograms(writer, histograms);
  }
}

/** Throws ByteFormatError. */
export function* readMembers(context: ReadContext): Steps<{ members: StepSeries[]; ignored: boolean }> {
  const { reader, steps, claim, nextLabels } = context;
  const ignored = reader.u8() === 1;
  const members: StepSeries[] = [];
  const count = reader.varint();
  if (count > reader.remaining) throw new ByteFormatError(`${count} series in ${reader.remaining} bytes`);
  for (let i = 0; i < count; i++) {
    const set = reader.u8();
    claim((set & flags.histograms) === 0 ? 1 : 2);
    const present = readSteps(reader, steps);
    let member: StepSeries = { labels: nextLabels(), values: readNumbers(reader, present), present };
    if ((set & flags.histograms) !== 0)
      member = { ...member, histograms: readStepHistograms(reader, present) };
    members.push((set & flags.dropName) === 0 ? member : { ...member, dropName: true });
    if (endsSeriesStep(i, steps)) yield;
  }
  return { members, ignored };
}

export function writeStepHistograms(writer: ByteWriter, histograms: HistogramColumn): void {
  writeSteps(
    writer,
    Uint8Array.from(histograms.matrices, (matrix) => (matrix === null ? 0 : 1)),
  );
  const row = new HistogramRow();
  for (let i = 0; i < histograms.length; i++)
    if (histograms.has(i)) writeHistogramRow(writer, histograms.row(i, row));
}

export function readStepHistograms(reader: ByteReader, present: Uint8Array): HistogramColumn {
  const histograms = new HistogramColumn(present.length);
  for (const [i, isThere] of readSteps(reader, present.length).entries()) {
    if (isThere !== 1) continue;
    if (present[i] !== 1) throw new ByteFormatError('a histogram is at a step that has no value');
    histograms.set(i, readSoundHistogram(reader));
  }
  return histograms;
}
