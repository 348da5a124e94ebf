/** Flag declarations, and validated access to their values. */
import { errorText } from '../../lib/base/index.ts';
import { re2 } from '../../lib/model/index.ts';

/** The default's type decides the kind: a switch, a repeatable flag or a single value. Empty help hides the flag. */
export type FlagSpec = readonly [initial: string | boolean | readonly string[], help: string];
export type FlagSpecs = Readonly<Record<string, FlagSpec>>;
/** The flags on the command line, with every value that each was given. */
export type GivenFlags = ReadonlyMap<string, boolean | readonly string[]>;

type NameFilter = (name: string) => boolean;
const cachedMatchesMax = 10_000;

export class Flags {
  readonly #specs: FlagSpecs;
  readonly #given: GivenFlags;

  constructor(specs: FlagSpecs, given: GivenFlags) {
    this.#specs = specs;
    this.#given = given;
  }

  isGiven(name: string): boolean {
    return this.#given.has(name);
  }

  isOn(name: string): boolean {
    return (this.#given.get(name) ?? this.#specs[name]?.[0]) === true;
  }

  list(name: string): string[] {
    return [this.#given.get(name) ?? this.#specs[name]?.[0] ?? []].flat().map(String);
  }

  text(name: string): string {
    return this.list(name).at(-1) ?? '';
  }

  parsed<T>(name: string, parse: (text: string) => T): T {
    try {
      return parse(this.text(name));
    } catch (error) {
      throw new Error(`invalid --${name}: ${errorText(error)}`);
    }
  }

  number(name: string): number {
    return this.parsed(name, (text) => {
      if (!/^\d*\.?\d+$/.test(text)) throw new Error(`expected a non-negative number, got "${text}"`);
      return Number(text);
    });
  }

  choice<T extends string>(name: string, choices: readonly T[]): T {
    return this.parsed(name, (text) => {
      if (!choices.includes(text as T))
        throw new Error(`expected one of ${choices.join(', ')}, got "${text}"`);
      return text as T;
    });
  }

  /** An unanchored RE2 expression. The defaults mean the same in JavaScript, which saves loading RE2. */
  pattern(name: string): NameFilter {
    if (!this.isGiven(name)) {
      const regex = new RegExp(this.text(name));
      return (text) => regex.test(text);
    }
    const regex = this.parsed(name, (text) => re2().compile(text));
    const cache = new Map<string, boolean>();
    return (text) => {
      if (cache.size > cachedMatchesMax) cache.clear();
      const isMatch = cache.get(text) ?? regex.matcher(text).find();
      cache.set(text, isMatch);
      return isMatch;
    };
  }

  /** The filter of `PREFIX-include` and `PREFIX-exclude`. `formerName` is an older name of the latter. */
  filter(prefix: string, formerName = ''): NameFilter {
    const include = `${prefix}-include`;
    const exclude = this.isGiven(formerName) ? formerName : `${prefix}-exclude`;
    const excludes = this.text(exclude) !== '';
    if (this.text(include) !== '') {
      if (excludes && this.isGiven(exclude))
        throw new Error(`--${include} and --${exclude} are mutually exclusive`);
      return this.pattern(include);
    }
    const isExcluded = this.pattern(exclude);
    return (text) => !(excludes && isExcluded(text));
  }

  /** The original's other collectors can be turned off, but not on. */
  rejectUnsupported(prefix: string, names: readonly string[], original: string): void {
    const name = names.find((one) => this.isOn(`${prefix}.${one}`));
    if (name === undefined) return;
    throw new Error(`the ${name} collector is not supported; remove --${prefix}.${name}, or run ${original}`);
  }
}

export function filterFlags(prefix: string, what: string, excluded = ''): FlagSpecs {
  return {
    [`${prefix}-include`]: ['', `Regular expression of the ${what} to include.`],
    [`${prefix}-exclude`]: [excluded, `Regular expression of the ${what} to exclude.`],
  };
}

export function collectorFlags(
  prefix: string,
  names: readonly string[],
  unsupported: readonly string[],
): FlagSpecs {
  return Object.fromEntries([
    ...names.map((name) => [
      `${prefix}.${name}`,
      [true, `On by default; disable with --no-${prefix}.${name}.`],
    ]),
    ...unsupported.map((name) => [`${prefix}.${name}`, [false, '']]),
  ]);
}
