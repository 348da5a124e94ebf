/**
 * Annotations of binary operators about incompatible pairs. Prometheus reports only the last such pair of each step.
 * In a distributed evaluation that pair is known only after the merge, so each note carries its pair.
 */
import type { Labels } from '../../../lib/model/index.ts';
import type { Span } from '../../../lib/promql/index.ts';

export interface Note {
  readonly severity: 'warning' | 'info';
  readonly text: string;
}

export interface PairNote extends Note {
  /** The span of the operator's expression. */
  readonly span: Span;
  /** The labels of the pair's series on the "many" side. */
  readonly labels: Labels;
  /** The steps at which this is the last pair so far. */
  readonly steps: readonly number[];
}

/** Collects the notes of one expression over the local series. */
export class StepNotes {
  readonly #last = new Map<
    number,
    { readonly order: number; readonly labels: Labels; readonly note: Note }
  >();

  /** `order` is the place of a pair among those of a step. */
  add(step: number, order: number, labels: Labels, note: Note): void {
    const known = this.#last.get(step);
    if (known === undefined || known.order <= order) this.#last.set(step, { order, labels, note });
  }

  finish(span: Span): PairNote[] {
    const notes = new Map<string, PairNote & { readonly steps: number[] }>();
    for (const [step, { labels, note }] of this.#last) {
      const key = note.text + labels.key();
      if (!notes.has(key)) notes.set(key, { ...note, span, labels, steps: [] });
      notes.get(key)?.steps.push(step);
    }
    return [...notes.values()];
  }
}

/** Keeps the notes whose pair is last in label order at some step, over all parts, in operator evaluation order. */
export function lastPairNotes(notes: readonly PairNote[]): PairNote[] {
  const byOperator = (a: PairNote, b: PairNote): number =>
    a.span.end - b.span.end || b.span.start - a.span.start;
  const lastFirst = notes.toSorted((a, b) => byOperator(a, b) || b.labels.compare(a.labels));
  const taken = new Set<number>();
  return lastFirst.flatMap((note, i) => {
    if (byOperator(note, lastFirst[i - 1] ?? note) !== 0) taken.clear();
    const steps = note.steps.filter((step) => !taken.has(step));
    for (const step of steps) taken.add(step);
    return steps.length === 0 ? [] : [{ ...note, steps }];
  });
}
