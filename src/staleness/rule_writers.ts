/** The writers of rule groups: one for each name that a group records or alerts under. */
import { type Labels, metricNameLabel } from '../model/index.ts';
import { type RuleWriter, type Selector, selectorOf, writerId } from './writer.ts';

const alertSeriesNames = ['ALERTS', 'ALERTS_FOR_STATE'];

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
  readonly rules: readonly RuleOutput[];
}

/** The group's writers, each with the indexes of its rules. */
export function ruleWriters(group: GroupOutput): { writer: RuleWriter; indexes: number[] }[] {
  const { key, intervalMs, offsetMs, queryOffsetMs, rules } = group;
  const phaseMs = (((offsetMs - queryOffsetMs) % intervalMs) + intervalMs) % intervalMs;
  const byId = Map.groupBy(rules.entries(), ([, { type, name }]) => writerId(key, type, name));
  return [...byId].map(([id, entries]) => ({
    writer: {
      ...{ kind: 'rule', id, intervalMs, phaseMs, queryOffsetMs },
      selector: commonSelector(entries.map(([, rule]) => rule)),
    },
    indexes: entries.map(([index]) => index),
  }));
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

/** The rule writers of the whole configuration, wherever they run. */
export class ConfiguredRules {
  readonly #ids = new Set<string>();
  readonly #metricNames = new Set(alertSeriesNames);
  /** The longest interval of the writers with a selector. */
  readonly #intervals = new Map<string, number>();

  constructor(groups: readonly GroupOutput[]) {
    for (const { writer } of groups.flatMap(ruleWriters)) {
      this.#ids.add(writer.id);
      for (const name of writer.selector[0]?.[1] ?? []) this.#metricNames.add(name);
      const text = JSON.stringify(writer.selector);
      this.#intervals.set(text, Math.max(writer.intervalMs, this.#intervals.get(text) ?? 0));
    }
  }

  has({ id }: RuleWriter): boolean {
    return this.#ids.has(id);
  }

  isResult(labels: Labels): boolean {
    return this.#metricNames.has(labels.get(metricNameLabel));
  }

  /** The interval of a rule that may continue the writer's series, as after its group was renamed. */
  successorIntervalMs({ selector }: RuleWriter): number | undefined {
    return this.#intervals.get(JSON.stringify(selector));
  }
}
