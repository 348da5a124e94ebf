/** Thrown when decoding invalid bytes; the reader must not use any sample from them. */
export class PageFormatError extends Error {
  override readonly name = 'PageFormatError';
}
