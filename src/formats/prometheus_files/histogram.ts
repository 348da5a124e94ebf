/** A native histogram from the fields that a chunk or a WAL record stores. */
import {
  CounterResetHint,
  exponentialSchemaMax,
  FloatHistogram,
  type HistogramFields,
  isCustomSchema,
  isExponentialSchema,
} from '../../lib/model/index.ts';
import { DamageError } from './errors.ts';

const reservedSchemaMax = 52;

/**
 * Only the gauge hint is kept. The other hints describe a sample relative to its predecessor, which a deletion or the
 * cluster's own samples may replace; queries then detect resets from the counts.
 */
export function storedHistogram(
  fields: Omit<HistogramFields, 'counterResetHint' | 'isStale'>,
  isGauge: boolean,
): FloatHistogram {
  const counterResetHint = isGauge ? CounterResetHint.Gauge : CounterResetHint.Unknown;
  const histogram = new FloatHistogram({ ...fields, counterResetHint });
  const { schema } = fields;
  if (isCustomSchema(schema) || isExponentialSchema(schema)) return histogram;
  if (schema > exponentialSchemaMax && schema <= reservedSchemaMax)
    return histogram.reduceResolution(exponentialSchemaMax);
  throw new DamageError(`unknown histogram schema ${schema}`);
}
