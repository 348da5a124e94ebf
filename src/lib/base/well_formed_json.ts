/**
 * Replaces half surrogate pairs in JSON with U+FFFD, as Go does. JSON.stringify writes them as escapes such as `\ud83d`,
 * and a strict decoder then refuses the whole document.
 */

// An escaped backslash and a whole pair are matched too, so that neither is taken for a half.
const surrogateEscapes = /\\(?:\\|ud[89ab][\da-f]{2}\\ud[c-f][\da-f]{2}|(ud[89a-f][\da-f]{2}))/gi;

export function wellFormedJson(json: string): string {
  if (!json.includes('\\ud') && !json.includes('\\uD')) return json;
  return json.replace(surrogateEscapes, (found, half) => (half === undefined ? found : '\\ufffd'));
}

/** For the UTF-8 of what JSON.stringify wrote. Returns `json` itself if it has no such escape, and never changes it. */
export function wellFormedJsonBytes(json: Uint8Array): Uint8Array {
  const bytes = Buffer.from(json.buffer, json.byteOffset, json.length);
  return bytes.includes('\\ud') ? Buffer.from(wellFormedJson(bytes.toString('latin1')), 'latin1') : json;
}
