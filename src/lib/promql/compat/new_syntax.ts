import { Lexer } from '../lexer.ts';

const newWords: ReadonlySet<string> = new Set(['bitand', 'bitor', 'bitxor', 'integral']);

/** Whether a valid expression may have words that release 0.10.0 cannot parse. */
export function hasSyntaxNewIn011(text: string): boolean {
  const lexer = new Lexer(text);
  for (let token = lexer.next(); token.kind !== 'eof'; token = lexer.next()) {
    const isName = token.kind === 'identifier' || token.kind === 'metric';
    if (newWords.has(token.text.toLowerCase()) || (isName && /[^\w:]/.test(token.text))) return true;
  }
  return false;
}
