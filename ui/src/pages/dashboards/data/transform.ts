/** Applies a panel's transformations, with Grafana's own implementations. */
import {
  type DataFrame,
  type DataTransformerInfo,
  getFrameMatchers,
  type MatcherConfig,
  standardTransformers,
  transformDataFrame,
} from '@grafana/data';
import {
  at,
  type Fields,
  fieldsOf,
  interpolate,
  isOneOf,
  transformationIds,
  type Values,
} from '../../../../../src/server/dashboards/index.ts';
import { joinByLabels } from './join_by_labels.ts';

const transformers = new Map(
  Object.values(standardTransformers).map((one) => [one.id, one as DataTransformerInfo<object>]),
);

function applyOne(frames: DataFrame[], transformation: Fields, values: Values): DataFrame[] {
  const { id, filter } = transformation;
  const isInput = at(filter, 'options') ? getFrameMatchers(filter as MatcherConfig) : () => true;
  const [inputs, others] = [frames.filter(isInput), frames.filter((frame) => !isInput(frame))];
  if (id === 'joinByLabels') return [...joinByLabels(inputs, fieldsOf(transformation['options'])), ...others];
  const transformer = transformers.get(id === 'seriesToColumns' ? 'joinByField' : String(id));
  if (!transformer || !isOneOf(transformationIds, id)) return frames;
  const fill = (text: string) => interpolate(text, values, 'raw');
  const options = JSON.parse(JSON.stringify(fieldsOf(transformation['options'])), (_, value) =>
    typeof value === 'string' ? fill(value) : value,
  );
  const operator = transformer.operator({ ...transformer.defaultOptions, ...options }, { interpolate: fill });
  let output: DataFrame[] = [];
  let failure: unknown;
  // These operators are synchronous.
  transformDataFrame([() => operator], inputs).subscribe({
    next: (result) => {
      output = result;
    },
    error: (error) => {
      failure = error;
    },
  });
  if (failure !== undefined) throw new Error(`Transformation "${id}" failed: ${failure}`, { cause: failure });
  return [...output, ...others];
}

export const transform = (frames: DataFrame[], transformations: readonly Fields[], values: Values) =>
  transformations.reduce((input, one) => (input.length > 0 ? applyOne(input, one, values) : input), frames);
