/** What all parts of a comparison share: the servers, the time range and how strict to be. */
import { Labels, type Matcher, matchesAll } from '../../lib/model/index.ts';
import type { LabelSet, Pair, Server } from './server.ts';

export interface Period {
  readonly startMs: number;
  readonly endMs: number;
  readonly stepMs: number;
}

export interface Setting extends Period {
  readonly servers: Pair<Server>;
  readonly isExact: boolean;
  /** Relative. Unused if exact. */
  readonly tolerance: number;
  readonly scrapeIntervalMs: number;
  /** How far one server may lag behind the other, by the offsets of its scrapes and rule evaluations. */
  readonly lagMs: number;
  readonly ignored: readonly (readonly Matcher[])[];
  readonly progress: (what: string, done: number, total: number) => void;
}

export interface Difference {
  /** The target, rule, alert, metric or query. */
  readonly subject: string;
  readonly details: readonly string[];
}

export const labelsOf = (labels: LabelSet): Labels => Labels.fromPairs(Object.entries(labels));

export const isIgnored = ({ ignored }: Pick<Setting, 'ignored'>, labels: Labels): boolean =>
  ignored.some((matchers) => matchesAll(matchers, labels));

export const timeText = (timeMs: number): string => new Date(timeMs).toISOString().replace('.000Z', 'Z');
