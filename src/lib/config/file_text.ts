/** Encodings and line ends of the files that users write. */

/** Decodes UTF-16 when the file starts with its byte order mark (Windows PowerShell writes that), otherwise UTF-8. */
export function decodeFileText(bytes: Uint8Array): string {
  const mark = ((bytes[0] ?? 0) << 8) | (bytes[1] ?? 0);
  const encoding = mark === 0xfffe ? 'utf-16le' : mark === 0xfeff ? 'utf-16be' : 'utf-8';
  return new TextDecoder(encoding).decode(bytes);
}

/** Removes byte order marks at the start and turns the line ends of YAML 1.1 (CR LF, CR, NEL) into line feeds. */
export function normalizeYamlText(text: string): string {
  return text.replace(/^\uFEFF+/, '').replace(/\r\n?|\u0085/g, '\n');
}
