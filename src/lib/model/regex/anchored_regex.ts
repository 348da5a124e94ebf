/**
 * Regular expressions as Prometheus uses them everywhere: RE2 syntax, matched against the whole text, with the
 * dot matching newlines too. re2js runs them in time linear in the text, so that no user's pattern can hang a
 * node. Patterns that are no more than literals and wildcards, most of them, never reach the engine.
 */
import type { RE2JS, Matcher as Re2Matcher } from 're2js';
import { errorText, inputBytesMax, tooLargeInput } from '../../base/index.ts';
import { BadRegexError, RegexLimitError } from '../errors.ts';
import { seriesLengthMax } from '../labels/series_size.ts';
import { re2 } from './engine.ts';
import { slowMatchCount, timedMatch, timedStepsMin } from './match_time.ts';
import { type Shape, shapeOf, wildcardMatches } from './shape.ts';
import { expandedSize } from './size.ts';

/** What counted repetitions may add to a pattern; compiled, this many atoms take some 40 MB. */
const repetitionMax = 50_000;
/** A list of 50,000 host names fits. */
const patternLengthMax = 1_000_000;
/** Compiled patterns kept for reuse, the least recently compiled dropped first. */
const cacheMax = 512;
const cachedAtomsMax = 200_000;
/** Longer patterns are compiled anew each time, so that the cache stays small. */
const cachedLengthMax = 4096;

/**
 * Compiling takes memory for each atom, and matching with groups for each pair of a group and an atom. Building a state of
 * the engine's DFA leaves garbage for each branch that is open in it.
 */
const bytesOf = { atom: 500, groupAtom: 32, branch: 200 } as const;
/** A match whose states could leave more than this share of an input's memory uses the NFA, which leaves no garbage. */
const garbageShareMax = 1 / 8;
const quantifier = /[*+{]|(?<!\()\?/;
/** In one request. Compiling one takes 10 KB, and up to a millisecond. */
const unicodeClassesMax = 1_000;
const unicodeClass = /\\p|-(?:\\x\{|[\u0100-\uffff])/gi;
/** How many results of slow matches a request remembers, and the longest text. Every shard tests the same values. */
const verdicts = { max: 16_384, lengthMax: 256 } as const;

function countOf(pattern: string, what: RegExp): number {
  let count = 0;
  for (const _ of pattern.matchAll(what)) count++;
  return count;
}

/** The budget for the matchers of a silence, a filter of alerts or a team's routes, which the control thread runs. */
export const alertRepetitionsMax = 2_000;

/** A pattern's compiled form, shared by all its users. */
class Program {
  readonly pattern: string;
  readonly shape: Shape | undefined;
  readonly texts: ReadonlySet<string>;
  readonly atoms: number;
  /** Where the shape says all, when the engine is needed first. */
  compiled: RE2JS | undefined;
  #branches: number | undefined;

  constructor(pattern: string, atoms: number) {
    this.pattern = pattern;
    this.atoms = atoms;
    this.shape = shapeOf(pattern);
    this.texts = new Set(this.shape?.texts);
  }

  /** How many branches can be open at every character. Alternatives are open only once, unless a quantifier precedes or repeats them. */
  get branches(): number {
    if (this.#branches !== undefined) return this.#branches;
    const { pattern, atoms } = this;
    const reopens = quantifier.test(pattern.slice(0, pattern.lastIndexOf('|') + 1)) || /\)[*+]/.test(pattern);
    this.#branches = Math.max(0, atoms - pattern.length) + countOf(pattern, reopens ? /[?*+|]/g : /[?*+]/g);
    return this.#branches;
  }

  get engine(): RE2JS {
    this.compiled ??= compiledByEngine(this.pattern);
    return this.compiled;
  }
}

export class AnchoredRegex {
  static readonly #cache = new Map<string, AnchoredRegex>();
  static #cachedAtoms = 0;
  static #budget: { readonly max: number; used: number } | undefined;
  /** What the patterns of the current request have taken. */
  static #request: { bytes: number; unicodeClasses: number } | undefined;
  static #isTimed = false;

  readonly pattern: string;
  /** All texts that match, when they are known and finite. */
  readonly setMatches: readonly string[] | undefined;
  readonly #program: Program;
  /** Matches of longer texts are timed. */
  readonly #untimedLengthMax: number;
  #verdicts: Map<string, boolean> | undefined;

  private constructor(program: Program, isOfRequest: boolean) {
    const { pattern, shape, atoms } = program;
    this.pattern = pattern;
    this.#program = program;
    this.#untimedLengthMax = isOfRequest ? timedStepsMin / atoms : Infinity;
    this.setMatches = shape !== undefined && shape.wildcards.length === 0 ? shape.texts : undefined;
  }

  /**
   * Limits the repetitions and groups of all patterns that the synchronous `work` compiles, together. It is for
   * patterns that are stored, whose matches must neither fail nor take long.
   */
  static withBudget<T>(repetitions: number, work: () => T): T {
    const outer = AnchoredRegex.#budget;
    AnchoredRegex.#budget = { max: repetitions, used: 0 };
    try {
      return AnchoredRegex.#withMemoryLimit(work);
    } finally {
      AnchoredRegex.#budget = outer;
    }
  }

  /** Limits the memory of all patterns that the synchronous `work` compiles. Their matches throw InputLimitError if they take long. */
  static ofRequest<T>(work: () => T): T {
    const outer = AnchoredRegex.#isTimed;
    AnchoredRegex.#isTimed = true;
    try {
      return AnchoredRegex.#withMemoryLimit(work);
    } finally {
      AnchoredRegex.#isTimed = outer;
    }
  }

  static #withMemoryLimit<T>(work: () => T): T {
    if (AnchoredRegex.#request !== undefined) return work();
    AnchoredRegex.#request = { bytes: 0, unicodeClasses: 0 };
    try {
      return work();
    } finally {
      AnchoredRegex.#request = undefined;
    }
  }

  /** `usesGroups`: `expand` will refer to groups. Throws BadRegexError. */
  static compile(pattern: string, usesGroups = false): AnchoredRegex {
    const known = AnchoredRegex.#cache.get(pattern);
    const program = known === undefined ? programOf(pattern) : known.#program;
    const needsEngine = program.shape === undefined || usesGroups;
    if (needsEngine) AnchoredRegex.#spend(program, usesGroups);
    try {
      if (needsEngine) program.compiled ??= compiledByEngine(pattern);
    } catch (cause) {
      // The engine shows how it was asked to let the dot match newlines; the user did not write that.
      throw new BadRegexError(pattern, errorText(cause).replace('`(?s)', '`'), { cause });
    }
    const regex = known ?? AnchoredRegex.#keep(new AnchoredRegex(program, false));
    return AnchoredRegex.#isTimed && needsEngine ? new AnchoredRegex(program, true) : regex;
  }

  static #spend({ pattern, atoms, compiled }: Program, usesGroups: boolean): void {
    const [budget, request] = [AnchoredRegex.#budget, AnchoredRegex.#request];
    const tooMany = (max: number, what: string): RegexLimitError =>
      new RegexLimitError(pattern, `the regular expressions have more than ${max} ${what} together`);
    if (budget !== undefined) {
      budget.used += Math.max(0, atoms - pattern.length) + countOf(pattern, /[?*+(]/g);
      if (budget.used > budget.max) throw tooMany(budget.max, 'operators and counted repetitions');
    }
    if (request === undefined) return;
    if (compiled === undefined) {
      request.bytes += Math.max(atoms, pattern.length) * bytesOf.atom;
      request.unicodeClasses += countOf(pattern, unicodeClass);
    }
    if (usesGroups) request.bytes += atoms * countOf(pattern, /\((?!\?:)/g) * bytesOf.groupAtom;
    if (request.unicodeClasses > unicodeClassesMax) throw tooMany(unicodeClassesMax, 'Unicode classes');
    if (request.bytes > inputBytesMax())
      throw new RegexLimitError(pattern, tooLargeInput('the regular expressions').message);
  }

  static #keep(regex: AnchoredRegex): AnchoredRegex {
    if (regex.pattern.length > cachedLengthMax) return regex;
    const weightOf = (one: AnchoredRegex): number =>
      one.#program.shape === undefined ? one.#program.atoms : 0;
    AnchoredRegex.#cachedAtoms += weightOf(regex);
    const atomsMax = Math.min(cachedAtomsMax, inputBytesMax() / 2 / bytesOf.atom);
    for (const [pattern, oldest] of AnchoredRegex.#cache) {
      if (AnchoredRegex.#cache.size < cacheMax && AnchoredRegex.#cachedAtoms <= atomsMax) break;
      AnchoredRegex.#cache.delete(pattern);
      AnchoredRegex.#cachedAtoms -= weightOf(oldest);
    }
    AnchoredRegex.#cache.set(regex.pattern, regex);
    return regex;
  }

  /** Whether the whole text matches. */
  test(text: string): boolean {
    const { shape, texts } = this.#program;
    if (shape === undefined)
      return text.length > this.#untimedLengthMax ? this.#timedTest(text) : this.testByEngine(text);
    if (texts.has(text)) return true;
    for (const wildcard of shape.wildcards) if (wildcardMatches(wildcard, text)) return true;
    return false;
  }

  #timedTest(text: string): boolean {
    const known = this.#verdicts?.get(text);
    if (known !== undefined) return known;
    const before = slowMatchCount();
    const { branches, engine } = this.#program;
    const usesDfa = branches * text.length * bytesOf.branch <= inputBytesMax() * garbageShareMax;
    const verdict = this.#timed(text, () =>
      usesDfa ? engine.testExact(text) : engine.matcher(text).matches(),
    );
    if (slowMatchCount() > before && text.length <= verdicts.lengthMax) {
      this.#verdicts ??= new Map();
      if (this.#verdicts.size < verdicts.max) this.#verdicts.set(text, verdict);
    }
    return verdict;
  }

  #timed<T>(text: string, match: () => T): T {
    try {
      return timedMatch(this.#program.atoms, text.length, match);
    } catch (error) {
      // An interrupted engine may be in any state.
      this.#program.compiled = undefined;
      throw error;
    }
  }

  /** As test, always by the engine: what the fast paths are held against. */
  testByEngine(text: string): boolean {
    return this.#program.engine.testExact(text);
  }

  /**
   * The template with $1, ${1}, $name, ${name} replaced by what the groups matched and $$ by $, as Go's
   * Regexp.Expand does it; groups that are unknown or took no part are empty. Undefined when the text does not match.
   * Once the result is too long for a series, further groups are left out.
   */
  expand(text: string, template: string): string | undefined {
    const { shape } = this.#program;
    if (shape !== undefined && !this.test(text)) return undefined;
    if (!template.includes('$')) return shape !== undefined || this.test(text) ? template : undefined;
    const { engine } = this.#program;
    const matcher = engine.matcher(text);
    const isTimed = text.length > this.#untimedLengthMax;
    if (!(isTimed ? this.#timed(text, () => matcher.matches()) : matcher.matches())) return undefined;
    let length = 0;
    return template.replace(reference, (whole, dollar, braced, bare) => {
      if (dollar !== undefined) return '$';
      const name: string | undefined = braced ?? bare;
      if (name === undefined) return whole;
      const group = length > seriesLengthMax ? '' : groupText(matcher, engine, name);
      length += group.length;
      return group;
    });
  }
}

function programOf(pattern: string): Program {
  const atoms = pattern.length > patternLengthMax ? Infinity : expandedSize(pattern);
  if (atoms - pattern.length > repetitionMax)
    throw new BadRegexError(pattern, 'error parsing regexp: expression too large');
  return new Program(pattern, atoms);
}

const compiledByEngine = (pattern: string): RE2JS => re2().compile(pattern, re2().DOTALL);

/**
 * `$$`, `${name}`, `$name` with the longest run of letters, digits and underscores. A dollar before anything else,
 * also one that opens a brace which does not close around a name, stays as it is.
 */
const reference = /\$(?:(\$)|\{([\p{L}\p{Nd}_]+)\}|([\p{L}\p{Nd}_]+))/gu;

function groupText(matcher: Re2Matcher, compiled: RE2JS, name: string): string {
  if (/^[0-9]+$/.test(name)) {
    const index = Number(name);
    return index <= matcher.groupCount() ? (matcher.group(index) ?? '') : '';
  }
  return Object.hasOwn(compiled.namedGroups(), name) ? (matcher.group(name) ?? '') : '';
}
