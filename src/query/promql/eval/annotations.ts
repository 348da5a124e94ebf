/**
 * Warnings and infos of a query, each with the position of its expression. A text occurs once, with the position of its
 * last occurrence, as in Prometheus.
 */
import { lineAndColumn, type Span } from '../../../lib/promql/index.ts';
import { lastPairNotes, type PairNote } from './pair_notes.ts';
import { RepairDetail } from './repair_detail.ts';

/** More different annotations than this are not kept. */
const annotationsMax = 1000;

interface Place {
  /** `L:C`. */
  readonly position: string;
  /** The numbers and times in the message, which differ between occurrences. */
  readonly detail: string;
  /** 0 unless the annotation reports how often it applied. */
  readonly occurrences: number;
}

const placed = /^(.*?)(?: \((\d+) occurrences\))? \((\d+:\d+)\)$/s;

/** Collects the annotations of one query. Spans refer to `text`; without it, a single line is assumed. */
export class Annotations {
  readonly #text: string | undefined;
  readonly #warnings = new Map<string, Place>();
  readonly #infos = new Map<string, Place>();

  constructor(text: string | undefined) {
    this.#text = text;
  }

  get warnings(): string[] {
    return [...this.#warnings].map(textOf);
  }

  get infos(): string[] {
    return [...this.#infos].map(textOf);
  }

  warn(message: string, span: Span): void {
    this.#add(this.#warnings, `PromQL warning: ${message}`, {
      position: this.#position(span),
      detail: '',
      occurrences: 0,
    });
  }

  /** A warning that also says how often it applied, when that was more than once. */
  warnCounted(message: string, span: Span): void {
    this.#add(this.#warnings, `PromQL warning: ${message}`, {
      position: this.#position(span),
      detail: '',
      occurrences: 1,
    });
  }

  info(message: string, span: Span): void {
    this.#add(this.#infos, `PromQL info: ${message}`, {
      position: this.#position(span),
      detail: '',
      occurrences: 0,
    });
  }

  /** An info whose detail merges all occurrences. */
  infoWithDetail(message: string, detail: RepairDetail, span: Span): void {
    this.#add(this.#infos, `PromQL info: ${message}`, {
      position: this.#position(span),
      detail: detail.toString(),
      occurrences: 0,
    });
  }

  ofPairs(notes: readonly PairNote[]): void {
    for (const { severity, text, span } of notes) {
      if (severity === 'warning') this.warn(text, span);
      else this.info(text, span);
    }
  }

  /** Texts that are complete already, e.g. from another node. */
  merge(warnings: readonly string[], infos: readonly string[]): void {
    for (const warning of warnings) this.#addText(this.#warnings, warning);
    for (const info of infos) this.#addText(this.#infos, info);
  }

  #addText(map: Map<string, Place>, text: string): void {
    const [, message = text, count = '0', position = ''] = placed.exec(text) ?? [];
    const { before, detail } = RepairDetail.splitFrom(message);
    this.#add(map, before, { position, detail, occurrences: Number(count) });
  }

  #add(map: Map<string, Place>, message: string, place: Place): void {
    const known = map.get(message);
    if (known === undefined && map.size >= annotationsMax) return;
    // An annotation with a detail keeps its first position.
    const { position } = known !== undefined && place.detail !== '' ? known : place;
    const occurrences = place.occurrences + (known?.occurrences ?? 0);
    map.set(message, { position, detail: RepairDetail.join(known?.detail ?? '', place.detail), occurrences });
  }

  #position(span: Span): string {
    if (this.#text === undefined) return `1:${span.start + 1}`;
    const { line, column } = lineAndColumn(this.#text, span.start);
    return `${line}:${column}`;
  }
}

/**
 * Annotations of an evaluation over part of the series. Pair notes are kept separately, since other parts may have
 * later pairs.
 */
export class PartialAnnotations extends Annotations {
  pairNotes: readonly PairNote[] = [];

  override ofPairs(notes: readonly PairNote[]): void {
    if (notes.length > 0) this.pairNotes = lastPairNotes([...this.pairNotes, ...notes]);
  }
}

function textOf([message, { position, detail, occurrences }]: readonly [string, Place]): string {
  const count = occurrences > 1 ? ` (${occurrences} occurrences)` : '';
  return position === '' ? message : `${message}${detail}${count} (${position})`;
}
