/**
 * Seeded variations of valid bodies, like those that scripts send. All texts here have one character for each byte, so
 * that they can hold invalid UTF-8.
 */
import assert from 'node:assert/strict';
import { BinaryWriter, WireType } from '@bufbuild/protobuf/wire';
import { type Random, seededRandom } from '../../../../src/lib/base/index.ts';

const seed = Number(process.env['TORCHRING_SEED'] ?? 1);
const count = Number(process.env['TORCHRING_VARIATIONS'] ?? 400);

export const pick = <T>(random: Random, items: readonly T[]): T => items[random.below(items.length)] as T;

function variedTime(time: string, random: Random): string {
  const clock = pick(random, ['', '18:19', '8:19', '18:19:00', '18:19:00', '8:19:07', '24:00:00']);
  const fraction = pick(random, ['', '', '.1', '.123', ',123', '.123456', '.123456789', '.9999999999']);
  const zone = pick(random, ['', '', 'Z', 'Z', 'z', '+02:00', '-0330', '+02', '+24:00', '-00:60', ' UTC']);
  const separator = pick(random, ['T', 'T', 'T', 'T', ' ', ' ', '  ', 't']);
  const rest = clock === '' ? '' : separator + clock + (clock.length > 5 ? fraction : '') + zone;
  return random.below(10) === 0 ? '0001-01-01T00:00:00.000Z' : time.slice(0, 10) + rest;
}

const oddTexts = [
  ...['\\ud83d', '\\uDE00', '\\ud83d\\ude00', '\\ud83d\\ud83d\\ude00', '\\\\ud83d', '\\u0000', '\\/', '\\n'],
  ...['\xe9', '\xe2\x82', '\xed\xa0\xbd', '\xc3\xa9', '\xef\xbb\xbf', '\t', '\n', '\\x', ' ', '#', '%', '('],
];
const otherValues = ['null', 'null', 'null', '""', '0', '1.0', '1e2', '-1', 'true', '"true"', '[]', '{}'];

function variedKey(key: string, random: Random): string {
  return pick(random, [
    key.toLowerCase(),
    key.toUpperCase(),
    key.replace(/^./, (first) => first.toUpperCase()),
    key.replace(/[A-Z]+/g, (upper) => `_${upper.toLowerCase()}`),
    key.replace('URL', 'Url').replace('r', '\\u0072'),
    key.replace('s', '\xc5\xbf'),
    key + pick(random, oddTexts),
    '',
  ]);
}

function variedValue(value: unknown, random: Random): string {
  if (typeof value === 'object' || random.below(3) === 0) return pick(random, otherValues);
  if (typeof value !== 'string') return pick(random, [`"${value}"`, `${value}.0`, `${value}e0`, `+${value}`]);
  if (/^\d{4}-/.test(value)) return `"${variedTime(value, random)}"`;
  return /^\d+$/.test(value) && random.below(2) === 0 ? value : `"${value}${pick(random, oddTexts)}"`;
}

/** JSON in which about `changes` keys or values are unusual. */
export function variedJson(valid: unknown, random: Random, changes = 2): string {
  const places = 2 * JSON.stringify(valid).split(':').length;
  const isChanged = (weight = 1): boolean => random.next() < (weight * changes) / places;
  const member = ([key, value]: [string, unknown]): string[] => {
    const one = (): string => `"${isChanged() ? variedKey(key, random) : key}":${write(value)}`;
    if (!isChanged(0.5)) return [one()];
    const isLabelSet = key === 'labels' || key === 'annotations';
    const first = isLabelSet ? `"${key}":{"more":"x"}` : '"unknown":[{"a":1e999}]';
    return pick(random, [[], [first, one()]]);
  };
  const write = (value: unknown): string => {
    if (isChanged(/^\d{4}-/.test(String(value)) ? 6 : 1)) return variedValue(value, random);
    if (Array.isArray(value)) return `[${value.map(write).join(',')}]`;
    if (typeof value !== 'object' || value === null) return JSON.stringify(value);
    return `{${Object.entries(value).flatMap(member).join(',')}}`;
  };
  const before = pick(random, ['', '', '', '', '', '', '', '', ' \r\n', '\xef\xbb\xbf']);
  const after = random.below(5) === 0 ? pick(random, ['\n', "'", '}', ']', ',', '\0', ' []', '\xff']) : '';
  return before + write(valid) + after;
}

/** Inserts one of `pieces`, or removes or replaces a byte, once or twice. */
export function variedBytes(valid: string, pieces: readonly string[], random: Random): string {
  let text = valid;
  for (let left = 1 + random.below(2); left > 0; left--) {
    const at = random.below(text.length + 1);
    const [added, removed] = pick(random, [
      [pick(random, pieces), 0],
      [pick(random, pieces), 1],
      ['', 1],
    ] as const);
    text = text.slice(0, at) + added + text.slice(at + removed);
  }
  return text;
}

export type Field = readonly [number: number, value: string | number | bigint | readonly Field[]];

/** Protobuf in which a few fields are missing, repeated, reordered, unknown or unusual text. */
export function variedProtobuf(valid: readonly Field[], random: Random): string {
  const isChanged = (): boolean => random.below(25) === 0;
  const write = (fields: readonly Field[]): Uint8Array => {
    const writer = new BinaryWriter();
    const varied = fields.flatMap((field): Field[] =>
      isChanged() ? pick(random, [[], [field, field], [field, [99, 'x']], [[98, 1n], field]]) : [field],
    );
    for (const [number, value] of isChanged() ? varied.reverse() : varied) {
      if (typeof value === 'bigint') writer.tag(number, WireType.Varint).int64(value);
      else if (typeof value === 'number') writer.tag(number, WireType.Bit64).double(value);
      else {
        const odd = isChanged() ? pick(random, ['\xe9', '\xed\xa0\xbd', '\0', '\xef\xbb\xbf', ' ']) : '';
        writer.tag(number, WireType.LengthDelimited);
        writer.bytes(typeof value === 'string' ? bytesOf(value + odd) : write(value));
      }
    }
    return writer.finish();
  };
  return Buffer.from(write(valid)).toString('latin1');
}

export const message = (number: number, ...fields: Field[]): Field => [number, fields];

export const bytesOf = (text: string): Buffer<ArrayBuffer> => Buffer.from(text, 'latin1');

export interface Outcome {
  readonly isAccepted: boolean;
  /** What the server stored, or why it refused. */
  readonly result: unknown;
  /** We refuse this on purpose. */
  readonly isMeant?: boolean;
}

/** Fails if the real program accepts a body that we refuse or store differently. We may accept more. */
export async function compareVariations<Side>(
  [real, ours]: readonly [Side, Side],
  vary: (id: string, random: Random) => string,
  send: (side: Side, body: string, id: string) => Promise<Outcome>,
): Promise<void> {
  const differences: string[] = [];
  let accepted = 0;
  for (let index = 0; index < count; index++) {
    const id = `case${index}`;
    const body = vary(id, seededRandom(seed * 1_000_000 + index));
    const outcomes = await Promise.all([send(real, body, id), send(ours, body, id)]);
    if (!outcomes[0].isAccepted || outcomes[1].isMeant) continue;
    accepted++;
    const [expected, actual] = outcomes.map((outcome) => JSON.stringify(outcome, sortedKeys));
    if (actual !== expected)
      differences.push(`${JSON.stringify(body)}\n  real ${expected}\n  ours ${actual}`);
  }
  assert.ok(accepted > count / 10, `the real program accepted only ${accepted} of ${count} bodies`);
  assert.ok(differences.length === 0, `${differences.length} differences:\n${differences.join('\n')}`);
}

const sortedKeys = (_: string, value: unknown): unknown =>
  typeof value === 'object' && value !== null && !Array.isArray(value)
    ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
    : value;
