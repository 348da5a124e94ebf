/** Builds a /federate response from batches of series, of which it keeps only the encoded samples. */
import { ChargedBytes, type ReadBudget, type Steps, sortInSteps } from '../../../lib/base/index.ts';
import type { SeriesColumns } from '../../../lib/model/index.ts';
import { type FamilyKind, federateFamilies } from './families.ts';
import type { FederateFormat } from './format.ts';
import { protobufHeader, protobufSamples } from './protobuf.ts';
import { textHeader, textSamples } from './text.ts';

interface EncodedFamily {
  readonly name: string;
  readonly kind: FamilyKind;
  readonly samples: ChargedBytes;
}

const seriesPerStep = 512;
/** The objects of an EncodedFamily and of its header. */
const familyBytes = 800;
const encoder = new TextEncoder();

export class FederateBody {
  readonly #format: FederateFormat;
  readonly #externalLabels: Readonly<Record<string, string>>;
  readonly #charge: ReadBudget['charge'];
  readonly #families: EncodedFamily[] = [];
  readonly #lastByName = new Map<string, EncodedFamily>();

  constructor(
    format: FederateFormat,
    externalLabels: Readonly<Record<string, string>>,
    charge: ReadBudget['charge'],
  ) {
    this.#format = format;
    this.#externalLabels = externalLabels;
    this.#charge = charge;
  }

  /** Series come in label order. The text format leaves native histograms out, as in Prometheus. */
  *add(series: readonly SeriesColumns[]): Steps<void> {
    const { type, escaping } = this.#format;
    for (let from = 0; from < series.length; from += seriesPerStep) {
      const some = series.slice(from, from + seriesPerStep);
      for (const family of federateFamilies(some, this.#externalLabels, type === 'protobuf')) {
        const bytes =
          type === 'protobuf'
            ? protobufSamples(family, escaping)
            : encoder.encode(textSamples(family, escaping));
        this.#familyOf(family.name, family.kind).samples.add(bytes);
      }
      yield;
    }
  }

  #familyOf(name: string, kind: FamilyKind): EncodedFamily {
    const last = this.#lastByName.get(name);
    if (last?.kind === kind) return last;
    this.#charge(familyBytes);
    const family = { name, kind, samples: new ChargedBytes(this.#charge) };
    this.#families.push(family);
    this.#lastByName.set(name, family);
    return family;
  }

  *finish(): Steps<Uint8Array<ArrayBuffer>> {
    const { type, escaping } = this.#format;
    const body = new ChargedBytes(this.#charge);
    const byName = (a: EncodedFamily, b: EncodedFamily): number =>
      Number(a.name > b.name) - Number(a.name < b.name);
    for (const { name, kind, samples } of yield* sortInSteps(this.#families, byName)) {
      body.add(
        type === 'protobuf'
          ? protobufHeader(name, kind, samples.length, escaping)
          : encoder.encode(textHeader(name, kind, escaping)),
      );
      body.append(samples);
      yield;
    }
    return yield* body.join();
  }
}
