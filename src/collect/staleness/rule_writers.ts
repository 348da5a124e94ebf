/** The writers of rule groups: one for each name that a group records or alerts under. */
import {
  alertSeriesNames,
  type KnownGap,
  type Labels,
  metricNameLabel,
  type SeriesScope,
  scopeTest,
} from '../../lib/model/index.ts';
import { isOnSchedule, type RuleWriter, type Selector, selectorOf, writerId } from './writer.ts';

/** One rule of a group. */
export interface RuleOutput {
  readonly type: 'recording' | 'alerting';
  readonly name: string;
  /** The labels that the rule and its group set. Those of alerts are templates, and are ignored. */
  readonly labels: Labels;
}

export interface GroupOutput {
  /** Unique among the groups. */
  readonly key: string;
  readonly intervalMs: number;
  /** The time of any evaluation, modulo the interval. */
  readonly offsetMs: number;
  readonly queryOffsetMs: number;
  readonly scope?: SeriesScope | undefined;
  readonly rules: readonly RuleOutput[];
}

/** The writer of each rule. Rules with the same name have the same writer. */
export function ruleWriters(group: GroupOutput): RuleWriter[] {
  const { key, intervalMs, offsetMs, queryOffsetMs, rules, scope } = group;
  const phaseMs = (((offsetMs - queryOffsetMs) % intervalMs) + intervalMs) % intervalMs;
  const writers: RuleWriter[] = [];
  const byName = Map.groupBy(rules.entries(), ([, { type, name }]) => `${type} ${name}`);
  for (const [name, namesakes] of byName) {
    const selector = commonSelector(namesakes.map(([, rule]) => rule));
    const writer = {
      kind: 'rule',
      id: writerId(key, name),
      intervalMs,
      phaseMs,
      queryOffsetMs,
      selector,
      ...(scope && { scope }),
    } as const;
    for (const [index] of namesakes) writers[index] = writer;
  }
  return writers;
}

function commonSelector(rules: readonly RuleOutput[]): Selector {
  const { type, name, labels } = rules[0] as RuleOutput;
  if (type === 'alerting') {
    return [
      [metricNameLabel, alertSeriesNames],
      ['alertname', [name]],
    ];
  }
  const common = selectorOf(labels).filter(([label, [value]]) =>
    rules.every((rule) => rule.labels.get(label) === value),
  );
  return [[metricNameLabel, [name]], ...common];
}

export function gapSeriesOf({ selector: [names, ...others] }: RuleWriter): NonNullable<KnownGap['series']> {
  const labels = Object.fromEntries(others.map(([name, [value = '']]) => [name, value]));
  return (names?.[1] ?? []).map((name) => ({ [metricNameLabel]: name, ...labels }));
}

/** The rule writers of the whole configuration, wherever they run. */
export class ConfiguredRules {
  /** By ID. `former` is the writer before its schedule last changed. */
  readonly #writers = new Map<string, { writer: RuleWriter; former: RuleWriter | undefined }>();
  readonly #byMetric = new Map<string, RuleWriter[]>();
  /** The longest interval of the writers with a selector. */
  readonly #intervals = new Map<string, number>();

  constructor(groups: readonly GroupOutput[], before?: ConfiguredRules) {
    for (const writer of new Set(groups.flatMap(ruleWriters))) {
      const old = before === undefined ? undefined : before.#writers.get(writer.id);
      const isSame = old?.writer.intervalMs === writer.intervalMs && old.writer.phaseMs === writer.phaseMs;
      this.#writers.set(writer.id, { writer, former: isSame ? old.former : old?.writer });
      const name = writer.selector[0]?.[1][0] ?? '';
      if (this.#byMetric.get(name)?.push(writer) === undefined) this.#byMetric.set(name, [writer]);
      const text = JSON.stringify(writer.selector);
      this.#intervals.set(text, Math.max(writer.intervalMs, this.#intervals.get(text) ?? 0));
    }
  }

  has({ id }: RuleWriter): boolean {
    return this.#writers.has(id);
  }

  /** Results on the former schedule may arrive long after the change, as after a network partition. */
  onFormerSchedule(writer: RuleWriter): RuleWriter | undefined {
    const former = this.#writers.get(writer.id)?.former;
    return former && { ...writer, intervalMs: former.intervalMs, phaseMs: former.phaseMs };
  }

  /** Whether a rule, other than the writer `exceptId`, may have written the series, at `timeMs` if that is given. */
  isResult(labels: Labels, timeMs: number | undefined, exceptId?: string): boolean {
    const name = labels.get(metricNameLabel);
    const isAlert = alertSeriesNames.includes(name);
    if (isAlert && exceptId === undefined) return true;
    const mayHaveWritten = (writer: RuleWriter): boolean =>
      writer.id !== exceptId &&
      (timeMs === undefined || isOnSchedule(writer, timeMs)) &&
      writer.selector.every(([label, values]) => values.includes(labels.get(label))) &&
      (writer.scope === undefined || scopeTest(writer.scope)(labels));
    return this.#byMetric.get(isAlert ? 'ALERTS' : name)?.some(mayHaveWritten) === true;
  }

  /** The interval of a rule that may continue the writer's series, as after its group was renamed. */
  successorIntervalMs({ selector }: RuleWriter): number | undefined {
    return this.#intervals.get(JSON.stringify(selector));
  }
}
