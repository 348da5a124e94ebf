const integer = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });

export const formatCount = (count: number) => integer.format(count);

export const plural = (count: number, one: string, many = `${one}s`) =>
  `${formatCount(count)} ${count === 1 ? one : many}`;

const rounded = (value: number, digits: number) => Number(value.toPrecision(digits));

/** With an SI suffix from 1,000 on. */
export function formatValue(value: number, digits = 4): string {
  if (!Number.isFinite(value)) return String(value).replace('Infinity', value > 0 ? '+Inf' : 'Inf');
  const power = Math.floor(Math.log10(Math.abs(value)) / 3);
  const suffix = 'kMGTPE'[power - 1];
  return suffix ? rounded(value / 1000 ** power, digits) + suffix : String(rounded(value, digits));
}

export function formatBytes(bytes: number): string {
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, bytes)) / 10));
  return `${rounded(bytes / 1024 ** power, 3)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB'][power]}`;
}

export function formatSeconds(seconds: number): string {
  return seconds < 1
    ? `${Number((seconds * 1000).toFixed(seconds < 0.01 ? 1 : 0))} ms`
    : `${rounded(seconds, 3)} s`;
}

/** The URL if it is safe to link to. Annotations and generator URLs come from users. */
export function httpUrl(text: string): string | undefined {
  return /^https?:\/\/\S+$/i.test(text) && URL.canParse(text) ? text : undefined;
}

/** Text and URLs in turn, starting with text. Punctuation that ends a sentence or closes a bracket is not part of a URL. */
export function splitUrls(text: string): string[] {
  return text.split(
    /(\bhttps?:\/\/(?:[^\s<>"()|]|\([^\s<>"()]*\))*(?:[^\s<>"()|.,;:!?'\]]|\([^\s<>"()]*\)))/i,
  );
}

const unitSymbols: Record<string, string> = {
  '/s': '/s',
  percent: '%',
  celsius: ' °C',
  hertz: ' Hz',
  volts: ' V',
  amperes: ' A',
  watts: ' W',
  joules: ' J',
};

/** `unit` is a base unit of Prometheus' naming conventions, `bytes/s`, or empty. */
export function formatInUnit(value: number, unit: string, digits = 4): string {
  if (!Number.isFinite(value)) return formatValue(value);
  const size = Math.abs(value);
  if (unit.startsWith('bytes')) {
    const power = Math.min(5, Math.floor(Math.log2(Math.max(1, size)) / 10));
    return `${rounded(value / 1024 ** power, digits)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'][power]}${unit.slice('bytes'.length)}`;
  }
  if (unit === 'seconds') {
    const scales = [
      [86_400, 'd'],
      [3_600, 'h'],
      [60, 'min'],
      [1, 's'],
      [1e-3, 'ms'],
    ] as const;
    const [scale, symbol] = scales.find(([from]) => size >= from) ?? (size === 0 ? [1, 's'] : [1e-6, 'µs']);
    return `${rounded(value / scale, digits)} ${symbol}`;
  }
  if (unit === 'ratio') return `${rounded(value * 100, digits)}%`;
  return formatValue(value, digits) + (unitSymbols[unit] ?? '');
}

/** `left` is the share of an error budget that remains. Any error overspends the empty budget of 100% infinitely. */
export const formatBudget = (left: number) =>
  left === -Infinity
    ? 'overspent'
    : `${formatInUnit(Math.abs(left), 'ratio', 3)} ${left < 0 ? 'overspent' : 'left'}`;
