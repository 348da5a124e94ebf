/**
 * Escapes text for an RE2 pattern, as Go's `regexp.QuoteMeta` does. Use `RegExp.escape` only for JavaScript's own engine: it writes
 * `node-1` as `\x6eode\x2d1`, and some characters as `\uXXXX`, which RE2 rejects.
 */
export const quoteMeta = (text: string): string => text.replace(/[\\.+*?()|[\]{}^$]/g, '\\$&');
