export {
  noSteps,
  readNumbers,
  readNumbersInto,
  readSharedSteps,
  readSteps,
  writeNumbers,
  writeSteps,
} from './columns.ts';
export {
  boundedCount,
  checkVersion,
  decodeLabelSets,
  encodeLabelSets,
  readLabelTable,
  readLabelTableInSteps,
  writeLabelTable,
  writeLabelTableInSteps,
} from './label_table.ts';
export { Column, withoutBuckets } from './needed_columns.ts';
export {
  decodeSeries,
  decodeSeriesInSteps,
  encodedSeriesBytes,
  encodeSeries,
  encodeSeriesInSteps,
} from './series.ts';
export { byteColumn, everyStep, floatCells, floatColumn, seriesObjectBytes } from './short_columns.ts';
