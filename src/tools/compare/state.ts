/** Compares the servers' present state: targets, rules and alerts. */
import { type Clock, delay } from '../../lib/base/index.ts';
import { formatDuration, type Labels, parseDuration } from '../../lib/model/index.ts';
import { canonical } from './expressions.ts';
import { type Counterparts, counterpartsOf, exampleOf } from './label_differences.ts';
import { both, type LabelSet, type Pair, type Server, sideNames } from './server.ts';
import { type Difference, isIgnored, labelsOf, type Setting, timeText } from './setting.ts';

interface Target {
  readonly labels: LabelSet;
  readonly health: string;
  readonly lastError: string;
  readonly scrapeInterval?: string;
}

interface Alert {
  readonly labels: LabelSet;
  readonly state: string;
  readonly activeAt: string;
}

export interface LoadedGroup {
  readonly name: string;
  /** In seconds. */
  readonly interval: number;
  readonly rules: readonly {
    readonly name: string;
    readonly type: string;
    readonly query: string;
    readonly labels?: LabelSet;
    readonly health: string;
    readonly lastError?: string;
    readonly alerts?: readonly Alert[];
  }[];
}

export interface State {
  readonly targets: readonly Target[];
  readonly groups: readonly LoadedGroup[];
}

export async function readState(server: Server): Promise<State> {
  const { activeTargets } = await server.get<{ activeTargets: Target[] }>('targets', { state: 'active' });
  const { groups } = await server.get<{ groups: LoadedGroup[] }>('rules');
  return { targets: activeTargets ?? [], groups: groups ?? [] };
}

/** The intervals that nine in ten targets and rule groups do not exceed: a rare slow job should not blur everything. */
export function usualIntervals(
  { targets: all, groups }: State,
  setting: Pick<Setting, 'ignored'>,
): { scrapeMs: number; evaluationMs: number } {
  const targets = all.filter(({ labels }) => !isIgnored(setting, labelsOf(labels)));
  const usual = (intervals: number[]): number | undefined =>
    intervals.sort((a, b) => a - b)[Math.floor(intervals.length * 0.9)];
  return {
    scrapeMs: usual(targets.map(({ scrapeInterval }) => parseDuration(scrapeInterval ?? '1m'))) ?? 60_000,
    evaluationMs: usual(groups.map(({ interval }) => interval * 1000)) ?? 0,
  };
}

interface Item {
  /** Compared. */
  readonly state: string;
  /** Only shown. */
  readonly remark: string;
  /** Only targets and alerts have labels. */
  readonly labels?: Labels;
  /** Only rules have a group. */
  readonly group?: string;
}
type Items = Map<string, Item>;
export type StatePart = 'targets' | 'rules' | 'alerts';

function itemsOf({ targets, groups }: State, setting: Pick<Setting, 'ignored'>): Record<StatePart, Items> {
  const items: Record<StatePart, Items> = { targets: new Map(), rules: new Map(), alerts: new Map() };
  for (const { labels, health, lastError, scrapeInterval = '1m' } of targets) {
    if (isIgnored(setting, labelsOf(labels))) continue;
    const state = `${health}, every ${formatDuration(parseDuration(scrapeInterval))}`;
    items.targets.set(labelsOf(labels).toString(), { state, remark: lastError, labels: labelsOf(labels) });
  }
  for (const group of groups) {
    for (const { name, labels = {}, query, health, lastError = '', alerts } of group.rules) {
      const key = `${group.name}: ${name} ${labelsOf(labels)}`.replace(/ \{\}$/, '');
      let unique = key;
      for (let number = 2; items.rules.has(unique); number++) unique = `${key} #${number}`;
      items.rules.set(unique, {
        state: `${health}: ${canonical(query)}`,
        remark: lastError,
        group: group.name,
      });
      for (const alert of alerts ?? []) {
        if (isIgnored(setting, labelsOf(alert.labels))) continue;
        const remark = `active since ${timeText(Math.floor(Date.parse(alert.activeAt) / 1000) * 1000 || 0)}`;
        items.alerts.set(labelsOf(alert.labels).toString(), {
          state: alert.state,
          remark,
          labels: labelsOf(alert.labels),
        });
      }
    }
  }
  return items;
}

export interface StateReport {
  readonly counts: Pair<number>;
  readonly differences: readonly Difference[];
}

function compareItems(all: Pair<Items>, earlier: StateReport | undefined): StateReport {
  const sides = [new Map(all[0]), new Map(all[1])] as const;
  const summaries = [...takeLabelDifferences(sides), ...takeWholeGroups(sides)];
  const single = [...new Set([...sides[0].keys(), ...sides[1].keys()])]
    .filter((key) => sides[0].get(key)?.state !== sides[1].get(key)?.state)
    .sort()
    .map((subject) => ({
      subject,
      details: sides.map((items, side) => {
        const { state = 'absent', remark = '' } = items.get(subject) ?? {};
        return `${sideNames[side]}: ${state}${remark === '' ? '' : ` (${remark})`}`;
      }),
    }));
  const before = earlier && new Set(earlier.differences.map(({ subject }) => subject));
  const differences = [...summaries, ...single].filter(({ subject }) => before?.has(subject) !== false);
  return { counts: [all[0].size, all[1].size], differences };
}

/** Moves each of B's items that differs from one of A's in a label to the key of that one, so that their states are compared. */
function takeLabelDifferences(sides: Pair<Items>): Difference[] {
  const labelsOn = (side: 0 | 1): Labels[] => [...sides[side].values()].flatMap(({ labels }) => labels ?? []);
  const pairs = counterpartsOf([labelsOn(0), labelsOn(1)]);
  for (const { labels } of pairs) {
    const [a, b] = [labels[0].toString(), labels[1].toString()];
    sides[1].set(a, sides[1].get(b) as Item).delete(b);
  }
  return [...Map.groupBy(pairs, ({ difference }) => difference)].map(([difference, same]) => ({
    subject: `The ${difference}`,
    details: [`In ${same.length} of ${sides[0].size}`, `For example: ${exampleOf(same[0] as Counterparts)}`],
  }));
}

/** Removes the groups of several rules that only one side has. Each is one difference, so that it leaves room for others in the report. */
function takeWholeGroups(sides: Pair<Items>): Difference[] {
  const groups = sides.map((items) => Map.groupBy(items, ([, { group }]) => group));
  return groups.flatMap((own, side) =>
    [...own].flatMap(([group, rules]) => {
      if (group === undefined || rules.length === 1 || groups[1 - side]?.has(group)) return [];
      for (const [key] of rules) sides[side]?.delete(key);
      const names = rules.map(([key]) => key.slice(group.length + 2).replace(/ [{#].*/s, ''));
      return {
        subject: `The group ${group} is only on ${sideNames[side]}`,
        details: [`${rules.length} rules: ${names.join(', ')}`],
      };
    }),
  );
}

type StateReports = Readonly<Record<StatePart, StateReport>>;

/** The groups of Torchring's own alerts that only B has. They are expected there, so neither they nor their alerts are compared. */
export function shippedGroups([a, b]: Pair<State>): string[] {
  const names = new Set(b.groups.map(({ name }) => name).filter((name) => /^torchring(-|$)/.test(name)));
  return [...names].filter((name) => !a.groups.some((group) => group.name === name));
}

/** With `earlier`, only differences that existed then count: one server notices every change before the other. */
export function compareStates(
  states: Pair<State>,
  setting: Pick<Setting, 'ignored'>,
  earlier?: StateReports,
): StateReports {
  const shipped = shippedGroups(states);
  const second = { ...states[1], groups: states[1].groups.filter(({ name }) => !shipped.includes(name)) };
  const [a, b] = [itemsOf(states[0], setting), itemsOf(second, setting)];
  const part = (name: StatePart): StateReport => compareItems([a[name], b[name]], earlier?.[name]);
  return { targets: part('targets'), rules: part('rules'), alerts: part('alerts') };
}

/** The pause is shorter than common scrape intervals. Two readings alone would often find a flapping target different in both. */
const recheck = { pauseMs: 5_000, totalMsMax: 120_000 } as const;

const agree = (reports: StateReports): boolean =>
  Object.values(reports).every(({ differences }) => differences.length === 0);

/** Keeps the differences that last, without a break, for longer than one server may lag. `first` was read at `readMs`. */
export async function lasting(
  first: StateReports,
  readMs: number,
  setting: Pick<Setting, 'servers' | 'ignored' | 'lagMs'>,
  { clock, progress }: { readonly clock: Clock; readonly progress: (text: string) => void },
): Promise<StateReports> {
  if (agree(first)) return first;
  const endMs = readMs + Math.min(recheck.totalMsMax, setting.lagMs);
  const seconds = Math.ceil((endMs - clock.monotonicMs()) / 1000);
  if (seconds > 0)
    progress(`Waiting ${seconds} s to see whether differences in targets, rules or alerts last`);
  for (let reports = first; ;) {
    const leftMs = Math.max(0, endMs - clock.monotonicMs());
    await delay(clock, Math.min(recheck.pauseMs, leftMs));
    reports = compareStates(await both(setting.servers, readState), setting, reports);
    if (leftMs <= recheck.pauseMs || agree(reports)) return reports;
  }
}
