/**
 * Floats as text in the manner of Go's strconv.FormatFloat. JavaScript writes exponents in another way, rounds exact
 * ties up and not to even, and has a limit of 100 digits. A precision of -1 means as many digits as are needed.
 */

interface Decimal {
  /** Significant digits, without trailing zeros. Zero has none. */
  readonly digits: string;
  /** The number of digits before the point. It may be negative. */
  readonly point: number;
}

const decimal = (digits: string, point: number): Decimal => {
  let end = digits.length;
  while (digits[end - 1] === '0') end--;
  return { digits: digits.slice(0, end), point: end === 0 ? 1 : point };
};

const bits = new DataView(new ArrayBuffer(8));

/** The magnitude is mantissa × 2^exponent. */
function binaryParts(value: number): { mantissa: bigint; exponent: number } {
  bits.setFloat64(0, Math.abs(value));
  const biased = bits.getUint16(0) >> 4;
  const fraction = BigInt.asUintN(52, bits.getBigUint64(0));
  return { mantissa: biased === 0 ? fraction : fraction | (1n << 52n), exponent: Math.max(1, biased) - 1075 };
}

function shortest(value: number): Decimal {
  const text = Math.abs(value).toExponential();
  const at = text.indexOf('e');
  return decimal(text.slice(0, at).replace('.', ''), Number(text.slice(at + 1)) + 1);
}

function exact(value: number): Decimal {
  if (value === 0) return decimal('', 1);
  const { mantissa, exponent } = binaryParts(value);
  const digits = String(exponent >= 0 ? mantissa << BigInt(exponent) : mantissa * 5n ** BigInt(-exponent));
  return decimal(digits, digits.length + Math.min(0, exponent));
}

/** Keeps `count` significant digits. Exact ties go to even. */
function rounded(whole: Decimal, count: number): Decimal {
  const { digits, point } = whole;
  if (count >= digits.length) return whole;
  if (count < 0) return decimal('', 1);
  const [kept, rest] = [digits.slice(0, count), digits.slice(count)];
  if (rest < '5' || (rest === '5' && !/[13579]$/.test(kept))) return decimal(kept, point);
  const next = String(BigInt(kept) + 1n);
  return decimal(next, point + next.length - count);
}

const withFraction = (whole: string, fraction: string): string =>
  fraction === '' ? whole : `${whole}.${fraction}`;

const exponentText = (exponent: number): string =>
  (exponent < 0 ? '-' : '+') + String(Math.abs(exponent)).padStart(2, '0');

function placeExponential({ digits, point }: Decimal, places: number): string {
  return `${withFraction(digits.charAt(0) || '0', digits.slice(1).padEnd(places, '0'))}e${exponentText(point - 1)}`;
}

function placeFixed({ digits, point }: Decimal, places: number): string {
  if (point <= 0) return withFraction('0', ('0'.repeat(-point) + digits).padEnd(places, '0'));
  return withFraction(digits.slice(0, point).padEnd(point, '0'), digits.slice(point).padEnd(places, '0'));
}

/** Adds the sign, and the names of NaN and the infinities. */
function formatter(finite: (value: number, precision: number) => string): typeof finite {
  return (value, precision) => {
    if (Number.isNaN(value)) return 'NaN';
    if (!Number.isFinite(value)) return value > 0 ? '+Inf' : '-Inf';
    return (value < 0 || Object.is(value, -0) ? '-' : '') + finite(value, precision);
  };
}

export type FloatFormatter = (value: number, precision: number) => string;

/** `%e` with `precision` digits after the point. */
export const formatExponential: FloatFormatter = formatter((value, precision) =>
  placeExponential(precision < 0 ? shortest(value) : rounded(exact(value), precision + 1), precision),
);

/** `%f` with `precision` digits after the point. */
export const formatFixed: FloatFormatter = formatter((value, precision) => {
  if (precision < 0) return placeFixed(shortest(value), 0);
  const all = exact(value);
  return placeFixed(rounded(all, all.point + precision), precision);
});

/** Without a precision, Go writes an exponent from 10^6 on. */
const shortestExponentMin = 6;

/** `%g` with `precision` significant digits: exponential when the exponent is below -4 or at least the precision. */
export const formatGeneral: FloatFormatter = formatter((value, precision) => {
  const count = Math.max(1, precision);
  const shown = precision < 0 ? shortest(value) : rounded(exact(value), count);
  const isExponential = shown.point - 1 < -4 || shown.point > (precision < 0 ? shortestExponentMin : count);
  return (isExponential ? placeExponential : placeFixed)(shown, 0);
});

/** `%b`: a whole mantissa and a power of two. */
export const formatBinary: FloatFormatter = formatter((value) => {
  const { mantissa, exponent } = binaryParts(value);
  return `${mantissa}p${exponent < 0 ? '' : '+'}${exponent}`;
});

/** `%x` with `precision` hexadecimal digits after the point. */
export const formatHexadecimal: FloatFormatter = formatter((value, precision) => {
  const { mantissa, exponent } = binaryParts(value);
  const length = mantissa.toString(2).length;
  let [whole, power] = value === 0 ? [0n, 0] : [mantissa << BigInt(53 - length), exponent + length - 1];
  if (precision >= 0 && precision < 13) {
    const dropped = BigInt(52 - 4 * precision);
    const halfToEven = (1n << (dropped - 1n)) - 1n + ((whole >> dropped) & 1n);
    whole = ((whole + halfToEven) >> dropped) << dropped;
    if (whole >> 53n === 1n) [whole, power] = [whole >> 1n, power + 1];
  }
  const digits = whole.toString(16);
  const fraction = digits.slice(1).replace(/0+$/, '').padEnd(precision, '0');
  return `0x${withFraction(digits.charAt(0), fraction)}p${exponentText(power)}`;
});
