/** A native histogram as the value of a sample: Prometheus' FloatHistogram, without its buckets and its arithmetic. */
import { type FloatHistogram, isCustomSchema } from '../model/index.ts';
import { TemplateInteger } from './integer.ts';
import { boundMethod, type MethodTable, type TemplateObject } from './value.ts';

const members: MethodTable<FloatHistogram> = {
  Count: [0, ({ count }) => count],
  Sum: [0, ({ sum }) => sum],
  Schema: [0, ({ schema }) => new TemplateInteger('int32', schema)],
  ZeroThreshold: [0, ({ zeroThreshold }) => zeroThreshold],
  ZeroCount: [0, ({ zeroCount }) => zeroCount],
  UsesCustomBuckets: [0, ({ schema }) => isCustomSchema(schema)],
  String: [0, (histogram) => histogram.toString()],
  TestExpression: [0, (histogram) => histogram.toNotation()],
};

export function histogramValue(histogram: FloatHistogram): TemplateObject {
  return { typeName: '*histogram.FloatHistogram', method: (name) => boundMethod(members, histogram, name) };
}
