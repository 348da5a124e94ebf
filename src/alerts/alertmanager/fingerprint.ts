/**
 * The identity of an alert: FNV-1a, 64 bits, over its sorted labels with 0xff after each name and value, as
 * prometheus/common's model.Fingerprint. 64-bit arithmetic in two 32-bit halves; the prime is 2^40 + 0x1b3.
 */
import type { Labels } from '../../lib/model/index.ts';

const separator = 0xff;
const primeLow = 0x1b3;
const offsetHigh = 0xcbf29ce4;
const offsetLow = 0x84222325;

/** 16 hexadecimal digits. */
export function fingerprint(labels: Labels): string {
  let [high, low] = [offsetHigh | 0, offsetLow | 0];
  for (const text of labels.flat) {
    // One character for each byte of UTF-8, as ASCII has already.
    const bytes = Buffer.byteLength(text) === text.length ? text : Buffer.from(text).toString('latin1');
    for (let at = 0; at <= bytes.length; at++) {
      low ^= at < bytes.length ? bytes.charCodeAt(at) : separator;
      const carry = ((low >>> 16) * primeLow + (((low & 0xffff) * primeLow) >>> 16)) >>> 16;
      high = (Math.imul(high, primeLow) + carry + (low << 8)) | 0;
      low = Math.imul(low, primeLow);
    }
  }
  return (high >>> 0).toString(16).padStart(8, '0') + (low >>> 0).toString(16).padStart(8, '0');
}
