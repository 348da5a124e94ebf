const crockford = '0123456789ABCDEFGHJKMNPQRSTVWXYZ';

/** The name of a Prometheus block: a time, and the first ten bytes of `entropy`. */
export function ulidOf(timeMs: number, entropy: Buffer): string {
  const number = (BigInt(Math.floor(timeMs)) << 80n) | BigInt(`0x${entropy.toString('hex', 0, 10)}`);
  return [...number.toString(32).padStart(26, '0')]
    .map((digit) => crockford[Number.parseInt(digit, 32)])
    .join('');
}
