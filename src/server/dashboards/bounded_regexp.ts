/**
 * Runs a dashboard's regular expressions with a limit on backtracking, because a native match cannot be interrupted and
 * would freeze the viewer's tab. RE2 cannot stand in: dashboards exclude values with lookaheads.
 */
import { type AST, RegExpParser, visitRegExpAST } from '@eslint-community/regexpp';

/** Each match earns steps by the length of its text, and all share what is left over. The total work is thus linear. */
const steps = { perCharacter: 300, perCharacterMax: 3_000, savedMax: 3_000_000, left: 3_000_000 };
const textLengthMax = 100_000;
const programsMax = 200;

/** Whether the rest of the pattern matches from this position. */
type Rest = (at: number) => boolean;
type Part = (at: number, rest: Rest) => boolean;
/** A lookbehind matches backwards. */
type Direction = 1 | -1;

function spend(count: number): void {
  steps.left -= count;
  if (steps.left < 0) throw new RangeError('too many steps');
}

const isCharacter = ({ type }: AST.Node): boolean => type.includes('Character');

class Program {
  readonly #groups: AST.CapturingGroup[] = [];
  readonly #whole: Part;
  /** If such a pattern fails at the start of a line, it fails in all of it. */
  readonly #beginsWithAny: boolean;
  #text = '';
  #captures: (string | undefined)[] = [];

  constructor(source: string, flags: string) {
    const options = { unicode: flags.includes('u'), unicodeSets: flags.includes('v') };
    const pattern = new RegExpParser().parsePattern(source, 0, source.length, options);
    visitRegExpAST(pattern, { onCapturingGroupEnter: (group) => this.#groups.push(group) });
    this.#whole = this.#anyOf(pattern.alternatives, 1, `${flags.replace(/[gyd]/g, '')}y`);
    this.#beginsWithAny =
      pattern.alternatives.length === 1 &&
      /^(\.\*|\(\.\*\??\)(?![*?{]))/.test(source) &&
      !/\\[1-9k]/.test(source);
  }

  /** Throws RangeError at the limit. */
  find(text: string, from: number, isSticky: boolean): RegExpExecArray | null {
    this.#text = text;
    this.#captures = this.#groups.map(() => undefined);
    const last = isSticky || (this.#beginsWithAny && /^.*$/.test(text)) ? from : text.length;
    let end = 0;
    const accept: Rest = (at) => {
      end = at;
      return true;
    };
    for (let index = from; index <= Math.min(last, text.length); index++) {
      if (!this.#whole(index, accept)) continue;
      const groups: Record<string, string | undefined> = Object.create(null);
      for (const [at, { name }] of this.#groups.entries()) if (name) groups[name] ??= this.#captures[at];
      const found = { index, input: text, groups: Object.keys(groups).length > 0 ? groups : undefined };
      return Object.assign([text.slice(index, end), ...this.#captures], found) as RegExpExecArray;
    }
    return null;
  }

  #anyOf(alternatives: readonly AST.Alternative[], direction: Direction, flags: string): Part {
    const sequences = alternatives.map(({ elements }) =>
      (direction > 0 ? elements : elements.toReversed())
        .map((element) => this.#part(element, direction, flags))
        .reduceRight<Part>(
          (later, part) => (at, rest) => part(at, (next) => later(next, rest)),
          (at, rest) => rest(at),
        ),
    );
    return (at, rest) => {
      spend(1);
      return sequences.some((sequence) => sequence(at, rest));
    };
  }

  #part(node: AST.Element, direction: Direction, flags: string): Part {
    if (node.type === 'Group') {
      const kept = [...flags].filter((flag) => !node.modifiers?.raw.includes(flag)).join('');
      return this.#anyOf(node.alternatives, direction, kept + (node.modifiers?.add.raw ?? ''));
    }
    if (node.type === 'CapturingGroup') {
      const [inner, index] = [this.#anyOf(node.alternatives, direction, flags), this.#groups.indexOf(node)];
      return (from, rest) =>
        inner(from, (to) =>
          this.#with(this.#captures.with(index, this.#text.substring(from, to)), () => rest(to)),
        );
    }
    if (node.type === 'Quantifier')
      return isCharacter(node.element)
        ? this.#run(node, direction, flags)
        : this.#loop(node, direction, flags);
    if (node.type === 'Backreference') return this.#backreference(node, direction, flags);
    if ('alternatives' in node) {
      const inner = this.#anyOf(node.alternatives, node.kind === 'lookahead' ? 1 : -1, flags);
      return (at, rest) =>
        this.#with(this.#captures, () => inner(at, () => true) !== node.negate && rest(at));
    }
    const advance = this.#native(node, direction, flags);
    return (at, rest) => {
      const next = advance(at);
      return next >= 0 && rest(next);
    };
  }

  /** Keeps the captures only if the attempt succeeds. */
  #with(captures: (string | undefined)[], attempt: () => boolean): boolean {
    spend(captures.length);
    const before = this.#captures;
    this.#captures = captures;
    if (attempt()) return true;
    this.#captures = before;
    return false;
  }

  /** For a character, a class or a boundary, which cannot backtrack. The result gives the next position, or -1. */
  #native({ raw, type }: AST.Node, direction: Direction, flags: string): (at: number) => number {
    const isForward = direction > 0 || type === 'Assertion';
    const regex = new RegExp(isForward ? raw : `(?<=${raw})`, flags);
    return (at) => {
      spend(1);
      regex.lastIndex = at;
      if (!regex.test(this.#text)) return -1;
      if (isForward) return regex.lastIndex;
      return at - (/[uv]/.test(flags) && (this.#text.codePointAt(at - 2) ?? 0) > 0xffff ? 2 : 1);
    };
  }

  /** A repeated character needs no recursion, which a long text would overflow. */
  #run({ element, min, max, greedy }: AST.Quantifier, direction: Direction, flags: string): Part {
    const advance = this.#native(element, direction, flags);
    return (from, rest) => {
      const ends: number[] = [];
      for (let at = from, count = 0; at >= 0 && count <= max; at = advance(at), count++) {
        if (count >= min && greedy) ends.push(at);
        else if (count >= min && rest(at)) return true;
      }
      return ends.findLast((at) => rest(at)) !== undefined;
    };
  }

  #loop(
    { element, min, max, greedy, start, end }: AST.Quantifier,
    direction: Direction,
    flags: string,
  ): Part {
    const inner = this.#part(element, direction, flags);
    const isInner = this.#groups.map((group) => group.start >= start && group.end <= end);
    const repeat = (at: number, count: number, rest: Rest): boolean => {
      const again = (): boolean =>
        count < max &&
        this.#with(
          this.#captures.map((text, index) => (isInner[index] ? undefined : text)),
          () => inner(at, (next) => (next !== at || count < min) && repeat(next, count + 1, rest)),
        );
      if (count < min) return again();
      return greedy ? again() || rest(at) : rest(at) || again();
    };
    return (at, rest) => repeat(at, 0, rest);
  }

  #backreference({ resolved }: AST.Backreference, direction: Direction, flags: string): Part {
    const indexes = [resolved].flat().map((group) => this.#groups.indexOf(group));
    const folded = (text: string): string => (flags.includes('i') ? text.toLowerCase() : text);
    return (at, rest) => {
      const wanted = indexes.map((index) => this.#captures[index]).join('');
      const next = at + direction * wanted.length;
      spend(1 + wanted.length);
      return folded(this.#text.substring(at, next)) === folded(wanted) && rest(next);
    };
  }
}

/** Value mappings construct their pattern again for each value. */
const programs = new Map<string, Program>();

/** `test`, `match`, `matchAll` and `replace` all call `exec`, which throws at the limit. */
export class BoundedRegExp extends RegExp {
  readonly #key = String(this);

  override exec(given: string): RegExpExecArray | null {
    const [text, key, resumes] = [String(given), this.#key, this.global || this.sticky];
    if (text.length > textLengthMax)
      throw new Error(`A regular expression cannot be applied to more than ${textLengthMax} characters`);
    if (programs.size > programsMax) programs.clear();
    const program = programs.get(key) ?? new Program(this.source, this.flags);
    programs.set(key, program);
    const from = resumes ? this.lastIndex : 0;
    // A variable with many values makes a long list of alternatives.
    const earned =
      from > 0 ? 0 : (text.length + 1) * Math.min(steps.perCharacterMax, steps.perCharacter + key.length);
    steps.left = Math.min(steps.savedMax, Math.max(0, steps.left) + earned);
    try {
      const match = program.find(text, from, this.sticky);
      if (resumes) this.lastIndex = match ? match.index + match[0].length : 0;
      return match;
    } catch (cause) {
      throw new Error(
        `The regular expression ${key.slice(0, 100)} takes too long on "${text.slice(0, 100)}". Anchor it with ^, and avoid nested repetitions such as (\\w+)+`,
        { cause },
      );
    }
  }
}
