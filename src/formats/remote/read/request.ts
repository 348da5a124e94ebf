/** Decodes a remote read request: a snappy block of `prometheus.ReadRequest`. */

import { InputBudget } from '../../../lib/base/index.ts';
import { compareBytes, Matcher, MatchType } from '../../../lib/model/index.ts';
import { RemoteRequestError, remoteErrorCodes } from '../errors.ts';
import { knownFields } from '../known_fields.ts';
import { ProtoReader } from '../proto_reader.ts';
import { uncompressBody } from '../snappy.ts';

/** Bytes of a request, uncompressed. */
const requestBytesMax = 32 * 1024 * 1024;
/** Each query is a selection, and can take as few as six bytes. */
const queriesMax = 1_000;
const matchersMax = 10_000;
/** Each selection prints its matchers, and sends them to the other workers. */
const bytesOf = { matcher: 1_000, character: 16 } as const;

const requestQuery = 0x0a;
const requestType = 0x10;
const requestTypes = 0x12;
const queryFrom = 0x08;
const queryTo = 0x10;
const queryMatcher = 0x1a;
const queryHints = 0x22;
const hintsStep = 0x08;
const hintsFunc = 0x12;
const hintsRange = 0x38;
const matcherType = 0x08;
const matcherName = 0x12;
const matcherValue = 0x1a;

const matchTypes = [MatchType.Equal, MatchType.NotEqual, MatchType.Regexp, MatchType.NotRegexp] as const;

/** Response types, indexed by their protobuf enum value. */
const responseTypes = ['samples', 'chunks'] as const;
export type ReadResponseType = (typeof responseTypes)[number];

export interface ReadQuery {
  /** Both ends are included. */
  readonly fromMs: number;
  readonly toMs: number;
  readonly matchers: readonly Matcher[];
  /** The function or aggregation around the selector, if the client says so. */
  readonly func?: string;
  /** The query's step and the selector's range, each 0 if there is none. Absent in a request without hints. */
  readonly hints?: { readonly stepMs: number; readonly rangeMs: number };
}

export interface ReadRequest {
  readonly queries: readonly ReadQuery[];
  readonly responseType: ReadResponseType;
}

/**
 * Throws RemoteRequestError: `snappy_corrupt`, `message_malformed`, `request_too_large`, `response_type`; BadRegexError,
 * InputLimitError.
 */
export function decodeReadRequest(
  body: Uint8Array,
  externalLabels: Readonly<Record<string, string>>,
): ReadRequest {
  const reader = new ProtoReader(uncompressBody(body, requestBytesMax));
  const budget = new InputBudget('the request');
  budget.take(reader.length * bytesOf.character);
  const queries: ReadQuery[] = [];
  const accepted: number[] = [];
  const accept = (end: number): void => {
    const type = reader.unsigned(end);
    if (!accepted.includes(type) && accepted.length < queriesMax) accepted.push(type);
  };
  const end = reader.length;
  while (reader.at < end) {
    const tag = reader.tag(end);
    if (tag === requestQuery) {
      if (queries.length >= queriesMax) throw tooMany(queriesMax, 'queries');
      queries.push(readQuery(reader, reader.window(end), externalLabels, budget));
    } else if (tag === requestType) accept(end);
    else if (tag === requestTypes)
      for (const listEnd = reader.window(end); reader.at < listEnd;) accept(listEnd);
    else reader.skipUnknown(tag, end, knownFields.readRequest);
  }
  return { queries, responseType: negotiated(accepted) };
}

function negotiated(accepted: readonly number[]): ReadResponseType {
  if (accepted.length === 0) return 'samples';
  const known = accepted.find((type) => type < responseTypes.length);
  if (known !== undefined) return responseTypes[known] as ReadResponseType;
  const message = `server does not support any of the requested response types: [${accepted.join(' ')}]; supported: map[SAMPLES:{} STREAMED_XOR_CHUNKS:{}]`;
  throw new RemoteRequestError(remoteErrorCodes.responseType, message);
}

function readQuery(
  reader: ProtoReader,
  end: number,
  externalLabels: Readonly<Record<string, string>>,
  budget: InputBudget,
): ReadQuery {
  let fromMs = 0;
  let toMs = 0;
  let hinted: Pick<ReadQuery, 'func' | 'hints'> = {};
  const matchers: Matcher[] = [];
  while (reader.at < end) {
    const tag = reader.tag(end);
    if (tag === queryFrom) fromMs = clamped(reader.integer(end));
    else if (tag === queryTo) toMs = clamped(reader.integer(end));
    else if (tag === queryHints) hinted = readHints(reader, reader.window(end));
    else if (tag === queryMatcher) {
      if (matchers.length >= matchersMax) throw tooMany(matchersMax, 'matchers in a query');
      budget.take(bytesOf.matcher);
      matchers.push(readMatcher(reader, reader.window(end), externalLabels));
    } else reader.skipUnknown(tag, end, knownFields.query);
  }
  return { fromMs, toMs, matchers, ...hinted };
}

function readHints(reader: ProtoReader, end: number): Pick<ReadQuery, 'func' | 'hints'> {
  let [func, stepMs, rangeMs] = ['', 0, 0];
  while (reader.at < end) {
    const tag = reader.tag(end);
    if (tag === hintsFunc) func = reader.text(reader.window(end)) ?? '';
    else if (tag === hintsStep) stepMs = clamped(reader.integer(end));
    else if (tag === hintsRange) rangeMs = clamped(reader.integer(end));
    else reader.skip(tag, end);
  }
  return { ...(func !== '' && { func }), hints: { stepMs, rangeMs } };
}

function readMatcher(
  reader: ProtoReader,
  end: number,
  externalLabels: Readonly<Record<string, string>>,
): Matcher {
  let number = 0;
  let name: string | undefined = '';
  let value: string | undefined = '';
  while (reader.at < end) {
    const tag = reader.tag(end);
    if (tag === matcherType) number = reader.unsigned(end);
    else if (tag === matcherName) name = reader.text(reader.window(end));
    else if (tag === matcherValue) value = reader.text(reader.window(end));
    else reader.skipUnknown(tag, end, knownFields.matcher);
  }
  const type = matchTypes[number];
  if (type === undefined) throw malformed('invalid matcher type');
  if (name === undefined || value === undefined) throw malformed('a matcher is not valid UTF-8');
  // A matcher on an external label holds for all series, although none of them has that label in storage.
  const isExternal = Object.hasOwn(externalLabels, name) && externalLabels[name] === value;
  return Matcher.create(type, name, type === MatchType.Equal && isExternal ? '' : value);
}

/** Clients request all time with the int64 limits. */
function clamped(timestampMs: number): number {
  return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, timestampMs));
}

function malformed(reason: string): RemoteRequestError {
  return new RemoteRequestError(remoteErrorCodes.message, `invalid remote read request: ${reason}`);
}

function tooMany(max: number, what: string): RemoteRequestError {
  return new RemoteRequestError(remoteErrorCodes.tooLarge, `the request has more than ${max} ${what}`);
}

/** Adds the external labels that the series lacks. Both lists are flat: name, value, name, value... */
export function withExternalLabels(
  flat: readonly string[],
  externalLabels: Readonly<Record<string, string>>,
): readonly string[] {
  const pairs: [string, string][] = [];
  for (let i = 0; i < flat.length; i += 2) pairs.push([flat[i] as string, flat[i + 1] as string]);
  const own = new Set(pairs.map(([name]) => name));
  const missing = Object.entries(externalLabels).filter(([name]) => !own.has(name));
  if (missing.length === 0) return flat;
  return [...pairs, ...missing].sort(([a], [b]) => compareBytes(a, b)).flat();
}
