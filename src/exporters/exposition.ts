/** The samples of one scrape, rendered in the Prometheus text format. */
export type LabelValues = Readonly<Record<string, string>>;

interface Family {
  readonly type: string;
  readonly help: string;
  /** Values by series, written as name and labels. */
  readonly samples: Map<string, number>;
}

const escapes: LabelValues = { '\\': '\\\\', '\n': '\\n', '"': '\\"' };
const escapeOne = (character: string): string => escapes[character] ?? character;

export function seriesText(name: string, labels: LabelValues | undefined): string {
  if (labels === undefined) return name;
  let text = '';
  for (const label of Object.keys(labels).sort()) {
    text += `${text === '' ? '' : ','}${label}="${labels[label]?.replace(/[\\\n"]/g, escapeOne)}"`;
  }
  return text === '' ? name : `${name}{${text}}`;
}

function valueText(value: number): string {
  if (value === Number.POSITIVE_INFINITY) return '+Inf';
  return value === Number.NEGATIVE_INFINITY ? '-Inf' : String(value);
}

export class Exposition {
  readonly #families = new Map<string, Family>();

  /** Returns the samples of a family, which is created if needed. `help` is already escaped. */
  family(name: string, type: string, help: string): Map<string, number> {
    let family = this.#families.get(name);
    if (family === undefined) {
      family = { type, help, samples: new Map() };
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

  /** Adds the series that are not here yet. Throws, and adds nothing, if a family has another type. */
  merge(other: Exposition): void {
    for (const [name, { type }] of other.#families) {
      const known = this.#families.get(name)?.type ?? type;
      if (known !== type) throw new Error(`metric ${name} has both type ${known} and type ${type}`);
    }
    for (const [name, family] of other.#families) {
      const own = this.#families.get(name);
      // `other` can be shared between scrapes, so its samples are never changed.
      this.#families.set(
        name,
        own ? { ...own, samples: new Map([...family.samples, ...own.samples]) } : family,
      );
    }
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
