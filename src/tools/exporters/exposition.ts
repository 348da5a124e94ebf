/** The samples of one scrape, rendered in the Prometheus text format. */
import type { Logger } from '../../lib/base/index.ts';

export type LabelValues = Readonly<Record<string, string>>;

interface Family {
  readonly type: string;
  readonly help: string;
  /** The text files that the samples were read from. */
  readonly files: readonly string[];
  /** Values by series, written as name and labels. */
  readonly samples: Map<string, number>;
}

const escapes: LabelValues = { '\\': '\\\\', '\n': '\\n', '"': '\\"' };
const escapeOne = (character: string): string => escapes[character] ?? character;

export const escapeLabelValue = (value: string): string => value.replace(/[\\\n"]/g, escapeOne);

export function seriesText(name: string, labels: LabelValues | undefined): string {
  if (labels === undefined) return name;
  let text = '';
  for (const label of Object.keys(labels).sort()) {
    text += `${text === '' ? '' : ','}${label}="${escapeLabelValue(labels[label] ?? '')}"`;
  }
  return text === '' ? name : `${name}{${text}}`;
}

function valueText(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return '+Inf';
  return value === Number.NEGATIVE_INFINITY ? '-Inf' : String(value);
}

/** What the series of a summary or histogram append to the family's name. */
const suffixes: Readonly<Record<string, readonly string[]>> = {
  summary: ['_sum', '_count'],
  histogram: ['_sum', '_count', '_bucket'],
};

export class Exposition {
  readonly #families = new Map<string, Family>();
  readonly #files: readonly string[];

  /** `file` is the text file that the samples are read from. */
  constructor(file?: string) {
    this.#files = file === undefined ? [] : [file];
  }

  /** Returns the samples of a family, which is created if needed. `help` is already escaped. */
  family(name: string, type: string, help: string): Map<string, number> {
    let family = this.#families.get(name);
    if (family === undefined) {
      family = { type, help, files: this.#files, samples: new Map() };
      this.#families.set(name, family);
    }
    return family.samples;
  }

  /** Sets a counter if the name ends in `_total`, else a gauge. A missing or NaN value is left out. */
  set(name: string, help: string, value: number | undefined, labels?: LabelValues): void {
    if (value === undefined || Number.isNaN(value)) return;
    this.family(name, name.endsWith('_total') ? 'counter' : 'gauge', help).set(
      seriesText(name, labels),
      value,
    );
  }

  setUntyped(name: string, help: string, value: number, labels?: LabelValues): void {
    this.family(name, 'untyped', help).set(seriesText(name, labels), value);
  }

  /** Adds the series that are not here yet. A family that conflicts with one that is here is logged and left out. */
  merge(other: Exposition, log: Logger): void {
    for (const [name, family] of other.#families) {
      const { type, files, samples } = family;
      const rival = this.#conflictingName(name, type);
      if (rival !== undefined) {
        const conflict = `${this.#families.get(rival)?.type} ${rival}`;
        log.error(
          { metric: name, type, files, conflict },
          'Metric conflicts with the type of another metric; dropping its series',
        );
        continue;
      }
      const own = this.#families.get(name);
      // `other` can be shared between scrapes, so its samples are never changed.
      this.#families.set(
        name,
        own
          ? { ...own, files: [...own.files, ...files], samples: new Map([...samples, ...own.samples]) }
          : family,
      );
    }
  }

  /** The family that has this name with another type, or whose series would have the same names. */
  #conflictingName(name: string, type: string): string | undefined {
    const own = this.#families.get(name);
    if (own !== undefined) return own.type === type ? undefined : name;
    const base = name.slice(0, name.lastIndexOf('_'));
    const parent = this.#families.get(base);
    if (parent !== undefined && suffixes[parent.type]?.includes(name.slice(base.length))) return base;
    return suffixes[type]?.map((suffix) => name + suffix).find((part) => this.#families.has(part));
  }

  toString(): string {
    let text = '';
    for (const [name, { type, help, samples }] of this.#families) {
      text += `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`;
      for (const [series, value] of samples) text += `${series} ${valueText(value)}\n`;
    }
    return text;
  }
}
