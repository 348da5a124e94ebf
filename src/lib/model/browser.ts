// What the UI and the code that it shares with the server may import. The index needs Node.js.
export { quoteMeta } from './regex/quote_meta.ts';
export { parseRfc3339 } from './samples/rfc3339.ts';
