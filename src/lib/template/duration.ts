/** Go's time.Duration: a count of nanoseconds in 64 bits. */
import { int64, integerArg, TemplateInteger } from './integer.ts';
import { boundMethod, type MethodTable, type TemplateFunction } from './value.ts';

export const nsPerSecond = 1_000_000_000n;
const nsPerMinute = 60n * nsPerSecond;
const nsMax = 2n ** 63n - 1n;
const nsMin = -nsMax - 1n;

export class TemplateDuration extends TemplateInteger {
  /** Beyond 292 years either way it is the longest duration, as Go's Time.Sub gives it. */
  constructor(ns: bigint) {
    super('time.Duration', ns > nsMax ? nsMax : ns < nsMin ? nsMin : ns);
  }

  /** The whole units are divided as integers, so that long durations lose no more digits than in Go. */
  in(unitNs: bigint): number {
    return Number(this.value / unitNs) + Number(this.value % unitNs) / Number(unitNs);
  }

  override method(name: string): TemplateFunction | undefined {
    return boundMethod(methods, this, name);
  }

  /** `1h2m3.5s`, `1.5ms`, `0s`. */
  override toString(): string {
    if (this.value === 0n) return '0s';
    const sign = this.value < 0n ? '-' : '';
    const ns = this.value < 0n ? -this.value : this.value;
    if (ns < nsPerSecond) {
      if (ns < 1000n) return `${sign}${ns}ns`;
      if (ns < 1_000_000n) return `${sign}${fraction(ns, 1000n)}µs`;
      return `${sign}${fraction(ns, 1_000_000n)}ms`;
    }
    const minutes = ns / nsPerMinute;
    const seconds = `${fraction(ns % nsPerMinute, nsPerSecond)}s`;
    if (minutes === 0n) return sign + seconds;
    if (minutes < 60n) return `${sign}${minutes}m${seconds}`;
    return `${sign}${minutes / 60n}h${minutes % 60n}m${seconds}`;
  }
}

function fraction(value: bigint, unit: bigint): string {
  const rest = value % unit;
  if (rest === 0n) return String(value / unit);
  const digits = String(rest).padStart(String(unit).length - 1, '0');
  return `${value / unit}.${digits.replace(/0+$/, '')}`;
}

/** Towards zero. */
const truncated = (ns: bigint, unit: bigint): TemplateDuration =>
  new TemplateDuration(unit <= 0n ? ns : ns - (ns % unit));

const methods: MethodTable<TemplateDuration> = {
  Abs: [0, ({ value }) => new TemplateDuration(value < 0n ? -value : value)],
  Hours: [0, (span) => span.in(60n * nsPerMinute)],
  Minutes: [0, (span) => span.in(nsPerMinute)],
  Seconds: [0, (span) => span.in(nsPerSecond)],
  Milliseconds: [0, ({ value }) => int64(value / 1_000_000n)],
  Microseconds: [0, ({ value }) => int64(value / 1000n)],
  Nanoseconds: [0, ({ value }) => int64(value)],
  Round: [
    1,
    ({ value }, args) => {
      const unit = integerArg(args, 0);
      return truncated(unit <= 0n ? value : value + (value < 0n ? -unit : unit) / 2n, unit);
    },
  ],
  Truncate: [1, ({ value }, args) => truncated(value, integerArg(args, 0))],
  String: [0, (span) => span.toString()],
};
