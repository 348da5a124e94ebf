/** Parses a provider's XML within the limits of an input. Loaded on first use. */
import { type X2jOptions, XMLParser } from 'fast-xml-parser';
import { InputBudget } from '../../lib/base/index.ts';

/** The parser builds two trees. */
const elementBytes = 500;

/** The parser that it returns throws InputLimitError too. With `isValidated`, it refuses a text that is not well formed. */
export function xmlParser<T>(options: X2jOptions): (text: string, isValidated?: boolean) => T {
  let budget: InputBudget | undefined;
  const parser = new XMLParser({
    parseTagValue: false,
    trimValues: false,
    htmlEntities: true,
    ...options,
    updateTag(name) {
      budget?.take(elementBytes);
      return name;
    },
  });
  return (text, isValidated = false) => {
    budget = new InputBudget('the response');
    budget.take(2 * text.length);
    return parser.parse(text, isValidated);
  };
}
