/** The leader's index of all groups. It checks a push against the others in time proportional to the pushed group. */
import { type KeyedEntry, spaceLimits } from '../../cluster/index.ts';
import { FairPool, type PoolLimits } from '../../lib/base/index.ts';
import { quoteGo } from '../../lib/model/index.ts';
import { InconsistentPush, PushError } from './errors.ts';
import {
  exposedLabels,
  type Group,
  keyOf,
  type LabelPairs,
  type MetricType,
  pushTimeName,
  storageId,
  suffixesOf,
} from './group.ts';
import type { Steps } from './steps.ts';
import { metricError } from './validate.ts';

export interface PushLimits {
  readonly groups: number;
  readonly series: number;
}

const resources = ['groups', 'series', 'storedBytes', 'exposedBytes'] as const;
type Usage = Record<(typeof resources)[number], number>;

/** 12 MiB of metrics, and room for the consumers' names. */
const storedBytesMax = 13 * 1024 * 1024;

function poolLimits({ groups, series }: PushLimits): Record<keyof Usage, PoolLimits> {
  const { entries, bytes = 0 } = spaceLimits.push;
  return {
    groups: { limit: groups, ceiling: entries },
    series: { limit: series },
    storedBytes: { limit: Math.min(storedBytesMax, bytes), ceiling: bytes },
    exposedBytes: { limit: 64 * 1024 * 1024 },
  };
}

const limitNames: Record<keyof Usage, string> = {
  groups: 'groups (--pushgateway.max-groups)',
  series: 'series (--pushgateway.max-series)',
  storedBytes: 'bytes of compressed groups',
  exposedBytes: 'bytes of uncompressed groups',
};

interface IndexedGroup {
  readonly entry: KeyedEntry;
  readonly storageId: string;
  readonly types: ReadonlyMap<string, MetricType>;
  readonly metricKeys: ReadonlySet<string>;
  readonly usage: Usage;
}

export class GroupIndex {
  readonly #groups = new Map<string, IndexedGroup>();
  readonly #families = new Map<string, { type: MetricType; groups: number }>();
  readonly #metricKeys = new Set<string>();
  readonly #pools: Record<keyof Usage, FairPool<string>> = {
    groups: new FairPool(),
    series: new FairPool(),
    storedBytes: new FairPool(),
    exposedBytes: new FairPool(),
  };

  get(key: string): KeyedEntry | undefined {
    return this.#groups.get(key)?.entry;
  }

  keysExpiredAt(timeMs: number): string[] {
    const keys = [];
    for (const { entry } of this.#groups.values()) if (entry.expiresAtMs <= timeMs) keys.push(entry.key);
    return keys;
  }

  /** Adds or replaces a group. Throws PushError and changes nothing if it conflicts or exceeds a limit. */
  *put(entry: KeyedEntry, group: Group, limits?: PushLimits): Steps {
    const old = this.#groups.get(entry.key);
    const indexed = yield* this.#describe(entry, group, old);
    yield* this.#checkTypes(indexed, old);
    const consumer = group.holder ?? '';
    if (limits !== undefined) this.#checkLimits(indexed, consumer, poolLimits(limits));
    this.remove(entry.key);
    this.#groups.set(entry.key, indexed);
    for (const key of indexed.metricKeys) this.#metricKeys.add(key);
    this.#count(indexed, 1);
    for (const resource of resources) this.#pools[resource].set(entry.key, consumer, indexed.usage[resource]);
  }

  /** Returns the group's storage ID, if it existed. */
  remove(key: string): string | undefined {
    const old = this.#groups.get(key);
    if (old === undefined) return undefined;
    this.#groups.delete(key);
    for (const metricKey of old.metricKeys) this.#metricKeys.delete(metricKey);
    this.#count(old, -1);
    for (const resource of resources) this.#pools[resource].delete(key);
    return old.storageId;
  }

  #count({ types }: IndexedGroup, sign: 1 | -1): void {
    for (const [name, type] of types) {
      const groups = (this.#families.get(name)?.groups ?? 0) + sign;
      if (groups === 0) this.#families.delete(name);
      else this.#families.set(name, { type, groups });
    }
  }

  *#describe(entry: KeyedEntry, group: Group, old: IndexedGroup | undefined): Steps<IndexedGroup> {
    const metricKeys = new Set<string>();
    const usage = {
      groups: 1,
      series: 0,
      storedBytes: entry.key.length + entry.payload.length,
      exposedBytes: 0,
    };
    const add = (name: string, pushed: LabelPairs, series: number): void => {
      const labels = exposedLabels(group, pushed);
      const key = keyOf([name, labels]);
      if (metricKeys.has(key) || (this.#metricKeys.has(key) && !old?.metricKeys.has(key))) {
        throw metricError(name, labels, 'was collected before with the same name and label values');
      }
      metricKeys.add(key);
      usage.exposedBytes += Math.ceil(series * (name.length + labels.join().length));
    };
    add(pushTimeName, [], 2);
    for (const { name, help = '', metrics, seriesCount } of group.families) {
      usage.series += seriesCount;
      usage.exposedBytes += help.length;
      for (const [labels, values] of metrics) {
        add(name, labels, seriesCount / metrics.length);
        usage.exposedBytes += values.length;
        yield;
      }
    }
    return {
      entry,
      storageId: storageId(group),
      metricKeys,
      usage,
      types: new Map(group.families.map(({ name, type }) => [name, type])),
    };
  }

  *#checkTypes({ types }: IndexedGroup, old: IndexedGroup | undefined): Steps {
    const typeElsewhere = (name: string): MetricType | undefined => {
      const family = this.#families.get(name);
      return family?.groups === 1 && old?.types.has(name) ? undefined : family?.type;
    };
    const checkSuffixes = (name: string): void => {
      const type = types.get(name) ?? typeElsewhere(name);
      const suffix = suffixesOf(type).find((each) => types.has(name + each) || typeElsewhere(name + each));
      if (suffix === undefined) return;
      throw new InconsistentPush(
        `collected metric named ${quoteGo(name + suffix)} collides with previously collected ${type} named ${quoteGo(name)}`,
      );
    };
    for (const [name, type] of types) {
      const other = typeElsewhere(name) ?? type;
      if (other !== type) {
        throw new InconsistentPush(
          `collected metric ${quoteGo(name)} is not a ${other.toUpperCase()}, which is its type in another group`,
        );
      }
      checkSuffixes(name);
      checkSuffixes(name.replace(/_(count|sum|bucket)$/, ''));
      yield;
    }
  }

  /** A push that adds nothing is accepted also after a limit has been lowered. */
  #checkLimits(
    { entry, usage }: IndexedGroup,
    consumer: string,
    limits: Record<keyof Usage, PoolLimits>,
  ): void {
    for (const resource of resources) {
      if (this.#pools[resource].admits(limits[resource], entry.key, consumer, usage[resource])) continue;
      throw new PushError(
        429,
        `the push would exceed ${consumer === '' ? '' : 'your share of '}the limit of ${limits[resource].limit} ${limitNames[resource]}; delete unused groups or set a TTL`,
      );
    }
  }
}
