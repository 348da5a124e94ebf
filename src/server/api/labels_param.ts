import { checkJson, errorText, InputBudget } from '../../lib/base/index.ts';
import { Labels, labelsMax } from '../../lib/model/index.ts';
import { ApiError } from './errors.ts';

/** Parses a label set that was sent as a JSON object. Throws ApiError `bad_data`. */
export function parseLabelsParam(text: string): Labels {
  try {
    checkJson(text, new InputBudget('the label set'), { valuesMax: labelsMax });
    const value: unknown = JSON.parse(text);
    const isObject = typeof value === 'object' && value !== null && !Array.isArray(value);
    if (!isObject || Object.values(value).some((item) => typeof item !== 'string')) {
      throw new Error('expected a JSON object with string values');
    }
    return Labels.fromRecord(value as Record<string, string>);
  } catch (error) {
    throw new ApiError('bad_data', `error parsing labels: ${errorText(error)}`);
  }
}
