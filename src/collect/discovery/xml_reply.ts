/** Parses a provider's XML within the limits of an input. Loaded on first use. */
import { type X2jOptions, XMLParser } from 'fast-xml-parser';
import { InputBudget } from '../../lib/base/index.ts';

/** The parser builds two trees. */
const elementBytes = 500;

/** The parser that it returns throws InputLimitError too. With `isValidated`, it refuses a text that is not well formed. */
export function xmlParser<T>(options: X2jOptions): (text: string, isValidated?: boolean) => T {
  const parser = new XMLParser({ parseTagValue: false, trimValues: false, htmlEntities: true, ...options });
  return (text, isValidated = false) => {
    let elements = 0;
    for (let at = text.indexOf('<'); at >= 0; at = text.indexOf('<', at + 1))
      if (text[at + 1] !== '/') elements++;
    new InputBudget('the response').take(2 * text.length + elements * elementBytes);
    return parser.parse(text, isValidated);
  };
}
