/**
 * The pure rules for the replicated set of silences: validation, states, edits (a change of scope expires the old
 * silence and creates a new one), and retention.
 */
import {
  AnchoredRegex,
  alertRepetitionsMax,
  type Labels,
  Matcher,
  MatchType,
  matchesAll,
  RegexLimitError,
} from '../../lib/model/index.ts';
import { BadSilenceError, SilenceNotFoundError } from './errors.ts';
import { type OnFault, rethrow } from './faults.ts';
import { silenceSizeBytes } from './silence_size.ts';

export interface SilenceMatcher {
  readonly name: string;
  readonly value: string;
  readonly isRegex: boolean;
  readonly isEqual: boolean;
}

export interface Silence {
  readonly id: string;
  readonly matchers: readonly SilenceMatcher[];
  readonly startsAtMs: number;
  readonly endsAtMs: number;
  readonly updatedAtMs: number;
  readonly createdBy: string;
  readonly comment: string;
  /** A stored silence may lack this field. */
  readonly annotations?: Readonly<Record<string, string>>;
  /** The user or tenant whose share of the limits it uses. */
  readonly holder?: string | undefined;
  /** Makes the silence an acknowledgement of the alert that began at this time; see acknowledgements.ts. */
  readonly acknowledges?: { readonly fingerprint: string; readonly startsAtMs: number };
}

export type SilenceState = 'pending' | 'active' | 'expired';

/** Expired silences are kept this long. */
export const silenceRetentionMs: number = 120 * 3_600_000;
const matchersMax = 100;
/** Clients round the start to seconds, and a start of "now" is stored a moment later. */
const startToleranceMs = 1000;

export interface SilenceLimits {
  /** Expired silences count too. 0: no limit. */
  readonly countMax: number;
  /** 0: no limit. */
  readonly sizeBytesMax: number;
  readonly retentionMs: number;
}

export const defaultSilenceLimits: SilenceLimits = {
  countMax: 10_000,
  sizeBytesMax: 0,
  retentionMs: silenceRetentionMs,
};

export function silenceState(silence: Silence, nowMs: number): SilenceState {
  if (nowMs < silence.startsAtMs) return 'pending';
  return nowMs >= silence.endsAtMs ? 'expired' : 'active';
}

export function silenceMatchType({ isRegex, isEqual }: SilenceMatcher): MatchType {
  if (isRegex) return isEqual ? MatchType.Regexp : MatchType.NotRegexp;
  return isEqual ? MatchType.Equal : MatchType.NotEqual;
}

function compileSilenceMatcher(matcher: SilenceMatcher): Matcher {
  return Matcher.createSingleLine(silenceMatchType(matcher), matcher.name, matcher.value);
}

const compiled = new WeakMap<object, readonly Matcher[]>();

export function silenceMatches(silence: Pick<Silence, 'matchers'>, labels: Labels): boolean {
  if (!compiled.has(silence)) compiled.set(silence, silence.matchers.map(compileSilenceMatcher));
  return matchesAll(compiled.get(silence) as Matcher[], labels);
}

/** Undefined if the matchers throw, as those that an earlier release has accepted may. */
export function silenceMatchesOr(onFault: OnFault, silence: Silence, labels: Labels): boolean | undefined {
  try {
    return silenceMatches(silence, labels);
  } catch (error) {
    onFault(`Failed to evaluate the silence ${silence.id}, so it mutes nothing`, error);
    return undefined;
  }
}

/** Finds the silences that mute a label set. */
export class Silencer {
  readonly #silences: readonly Silence[];
  /** Positions in `#silences`, by a label pair that the silence requires, or by '' if it requires none. */
  readonly #byPair: ReadonlyMap<string, readonly number[]>;
  readonly #onFault: OnFault;

  constructor(silences: readonly Silence[], onFault: OnFault = rethrow) {
    this.#onFault = onFault;
    this.#silences = silences;
    this.#byPair = Map.groupBy(silences.keys(), (at) => {
      const pair = silences[at]?.matchers.find(
        ({ isEqual, isRegex, value }) => isEqual && !isRegex && value !== '',
      );
      return pair === undefined ? '' : `${pair.name}\0${pair.value}`;
    });
  }

  /** Ids of the active silences that match. */
  silencedBy(labels: Labels, nowMs: number): string[] {
    if (this.#silences.length === 0) return [];
    const pairs = ['', ...Array.from(labels, ([name, value]) => `${name}\0${value}`)];
    return pairs
      .flatMap((pair) => this.#byPair.get(pair) ?? [])
      .sort((a, b) => a - b)
      .map((at) => this.#silences[at] as Silence)
      .filter(
        (silence) =>
          silenceState(silence, nowMs) === 'active' && silenceMatchesOr(this.#onFault, silence, labels),
      )
      .map(({ id }) => id);
  }
}

export interface SilenceRequest extends Omit<Silence, 'id' | 'updatedAtMs'> {
  /** Empty for a new silence. */
  readonly id: string;
}

function checkRequest(request: SilenceRequest, nowMs: number): void {
  if (request.matchers.length === 0) throw new BadSilenceError('at least one matcher required');
  if (request.matchers.length > matchersMax) throw new BadSilenceError(`more than ${matchersMax} matchers`);
  if (request.endsAtMs <= request.startsAtMs) throw new BadSilenceError('start time must be before end time');
  if (request.endsAtMs < nowMs) throw new BadSilenceError("end time can't be in the past");
  let allMatchEmpty = true;
  for (const matcher of request.matchers) {
    if (matcher.name === '') throw new BadSilenceError('invalid label name ""');
    try {
      if (!compileSilenceMatcher(matcher).matches('') || !matcher.isEqual) allMatchEmpty = false;
    } catch (cause) {
      if (cause instanceof RegexLimitError) throw new BadSilenceError(cause.message, { cause });
      throw new BadSilenceError(`invalid regular expression ${JSON.stringify(matcher.value)}`, { cause });
    }
  }
  if (allMatchEmpty) throw new BadSilenceError('at least one matcher must not match the empty string');
}

function sameScope(a: Silence, b: SilenceRequest, nowMs: number): boolean {
  if (JSON.stringify(a.matchers) !== JSON.stringify(b.matchers)) return false;
  switch (silenceState(a, nowMs)) {
    case 'active':
      return Math.abs(a.startsAtMs - b.startsAtMs) < startToleranceMs && b.endsAtMs >= nowMs;
    case 'pending':
      return b.startsAtMs >= nowMs;
    case 'expired':
      return false;
  }
}

/** The changes to the replicated set, and the ID for the response. */
export interface SilenceChange {
  readonly id: string;
  readonly put: readonly Silence[];
}

/** The time of an update is also the silence's version, so it grows even if the nodes' clocks differ. */
const nextUpdateMs = ({ updatedAtMs }: Silence, nowMs: number): number => Math.max(nowMs, updatedAtMs + 1);

function expired(silence: Silence, nowMs: number): Silence {
  const startsAtMs = silenceState(silence, nowMs) === 'pending' ? nowMs : silence.startsAtMs;
  return { ...silence, startsAtMs, endsAtMs: nowMs, updatedAtMs: nextUpdateMs(silence, nowMs) };
}

function withinSize(silence: Silence, bytesMax: number): Silence {
  const bytes = silenceSizeBytes(silence);
  if (bytesMax === 0 || bytes <= bytesMax) return silence;
  throw new BadSilenceError(`silence exceeded maximum size: ${bytes} bytes (limit: ${bytesMax} bytes)`);
}

/** Creates or edits a silence. Throws BadSilenceError, SilenceNotFoundError. */
export function putSilence(
  existing: Pick<Map<string, Silence>, 'get'>,
  request: SilenceRequest,
  nowMs: number,
  newId: () => string,
  { sizeBytesMax }: SilenceLimits = defaultSilenceLimits,
): SilenceChange {
  AnchoredRegex.withBudget(alertRepetitionsMax, () => checkRequest(request, nowMs));
  const before = request.id === '' ? undefined : existing.get(request.id);
  if (request.id !== '' && before === undefined) throw new SilenceNotFoundError(request.id);
  if (before !== undefined && sameScope(before, request, nowMs)) {
    const { startsAtMs } = silenceState(before, nowMs) === 'active' ? before : request;
    // Clients such as amtool drop unknown fields. Their edit must not extend an acknowledgement to later incidents.
    const kept = before.acknowledges && { acknowledges: before.acknowledges };
    return {
      id: before.id,
      put: [
        withinSize(
          { ...kept, ...request, startsAtMs, updatedAtMs: nextUpdateMs(before, nowMs) },
          sizeBytesMax,
        ),
      ],
    };
  }
  if (before?.acknowledges !== undefined && request.acknowledges === undefined)
    throw new BadSilenceError(
      'only the end and the comment of an active acknowledgement can be changed; create a new silence instead',
    );
  const id = newId();
  const startsAtMs = Math.max(request.startsAtMs, nowMs);
  const put: Silence[] = [withinSize({ ...request, id, startsAtMs, updatedAtMs: nowMs }, sizeBytesMax)];
  if (before !== undefined && silenceState(before, nowMs) !== 'expired') put.push(expired(before, nowMs));
  return { id, put };
}

/** Ends a silence now. Throws SilenceNotFoundError, BadSilenceError. */
export function expireSilence(
  existing: Pick<Map<string, Silence>, 'get'>,
  id: string,
  nowMs: number,
): SilenceChange {
  const silence = existing.get(id);
  if (silence === undefined) throw new SilenceNotFoundError(id);
  if (silenceState(silence, nowMs) === 'expired') throw new BadSilenceError(`silence ${id} already expired`);
  return { id, put: [expired(silence, nowMs)] };
}

/** Whether an expired silence may be dropped from the set. */
export function silenceForgettable(
  silence: Silence,
  nowMs: number,
  retentionMs: number = silenceRetentionMs,
): boolean {
  return silence.endsAtMs + retentionMs < nowMs;
}
