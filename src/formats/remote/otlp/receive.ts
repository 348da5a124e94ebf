/** What `loadOtlp` loads. */
export { readOtlpBody } from './body.ts';
export { OtlpDecoder } from './decoder.ts';
