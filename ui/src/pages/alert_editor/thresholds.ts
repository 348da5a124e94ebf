/** Thresholds with a unit, such as `500ms` or `2GiB`. A rule stores them in seconds or bytes. */
import { unitOf as unitOfQuery } from '../query/expression.ts';

const times: Record<string, number> = {
  ns: 1e-9,
  us: 1e-6,
  µs: 1e-6,
  ms: 1e-3,
  s: 1,
  m: 60,
  min: 60,
  h: 3_600,
  d: 86_400,
  w: 604_800,
};
const prefixes = 'KMGTP';

function unitOf(suffix: string): { factor: number; base: '' | 'seconds' | 'bytes' } | undefined {
  if (Object.hasOwn(times, suffix)) return { factor: times[suffix] ?? 1, base: 'seconds' };
  const [whole, prefix, binary, bytes] = /^(?:([kKMGTP])(i)?)?(B)?$/.exec(suffix) ?? [];
  if (whole === undefined) return undefined;
  const power = prefix ? prefixes.indexOf(prefix.toUpperCase()) + 1 : 0;
  return { factor: (binary ? 1_024 : 1_000) ** power, base: bytes ? 'bytes' : '' };
}

const otherUnits = {
  '': undefined,
  seconds: /_(milliseconds|microseconds|nanoseconds|ms|millis|minutes|hours|days)(?![a-z])/,
  bytes: /_([kmg]i?b|kilobytes|megabytes|gigabytes|bits)(?![a-z])/,
};

/** `number` is the threshold as PromQL. `query` shows whether the unit would be misread. */
export function readThreshold(text: string, query: string): { number?: string; error?: string } {
  const [, digits, suffix = ''] =
    /^([-+]?(?:\d+\.?\d*|\.\d+)(?:[eE][-+]?\d+)?)\s*(\p{L}*)$/u.exec(text.trim()) ?? [];
  const unit = unitOf(suffix);
  if (digits === undefined || unit === undefined)
    return { error: 'Enter a number, such as 0.5, 500ms or 2GiB' };
  const rounded = (factor: number) => String(Number((Number(digits) * factor).toPrecision(15)));
  const known = unit.base && unitOfQuery(query);
  // Kubernetes writes thousandths this way.
  if (suffix === 'm' && known !== 'seconds')
    return { error: `${digits}m is ambiguous. Enter ${rounded(1e-3)} or ${digits}min` };
  const other = otherUnits[unit.base]?.exec(query)?.[1] ?? (known.startsWith(unit.base) ? '' : known);
  if (other) return { error: `The metric is in ${other}, not ${unit.base}. Enter a plain number` };
  return { number: suffix === '' ? digits : rounded(unit.factor) };
}
