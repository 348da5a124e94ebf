/**
 * Computes the shard of each series in a request from its labels as the client sent them. It hashes the same key as
 * `placementKey`, but builds that key from the request's bytes, so that it allocates no strings.
 */
import type { ShardTable } from '../../../cluster/index.ts';
import {
  type SentLabel,
  type SentLabels,
  SentText,
  setLabelsOf,
  type WriteRules,
} from '../../../formats/remote/index.ts';
import { hashMod, metadataLabels, xxHash64View } from '../../../lib/model/index.ts';

/**
 * The size of the buffer for the key. All requests of a thread share the buffer, because placing is synchronous. A
 * series with a longer key may be sent to the wrong worker, which forwards it.
 */
const keyBytesMax = 64 << 10;
const key = new DataView(new ArrayBuffer(keyBytesMax));
const separator = 0xff;
const metadataNames = Array.from(metadataLabels, SentText.of);

interface SpreadLabel {
  readonly name: SentText;
  /** The value to use in place of the one that was sent: that of a label which the sender's rules set, and '' for the replica label. */
  readonly value: SentText | undefined;
}

export class SentPlacer {
  readonly #shards: number;
  readonly #spreadJobs: readonly SentText[];
  /**
   * A spread job is one whose targets are each divided among several shards. For each such job, these are the labels
   * that choose the shard in addition to `job` and `instance`.
   */
  readonly #spreadBy: readonly (readonly SpreadLabel[])[];
  /** The tenant label and the extra labels, as far as they are part of a key. */
  readonly #added: readonly SentLabel[];
  /** The names of the tenant label, the extra labels and the replica label, whose values are not stored as they were sent. */
  readonly #replaced: readonly SentText[];
  /** The labels of the current key, sorted by name. The array is reused for every series. */
  readonly #sorted: SentLabel[] = [];
  readonly #value = new SentText(key);
  // Adjacent series usually come from the same target, so the last target and its shard are cached.
  readonly #lastJob = new SentText(key);
  readonly #lastInstance = new SentText(key);
  #lastShard = 0;
  #lastSpreadBy: readonly SpreadLabel[] | undefined;
  /** How many bytes at the start of the key buffer hold the last target's job and instance. */
  #targetLength = 0;

  constructor({ shards, placement }: ShardTable, rules: WriteRules) {
    const values = new Map(setLabelsOf(rules));
    if (rules.replicaLabel !== undefined) values.set(rules.replicaLabel, '');
    const jobs = placement?.jobs.filter(({ labels }) => labels.length > 0) ?? [];
    const spreadLabel = (name: string): SpreadLabel => {
      const value = values.get(name);
      return { name: SentText.of(name), value: value === undefined ? undefined : SentText.of(value) };
    };
    this.#shards = shards.length;
    this.#spreadJobs = jobs.map(({ job }) => SentText.of(job));
    this.#spreadBy = jobs.map(({ labels }) => labels.map(spreadLabel));
    const labels = Array.from(values, ([name, value]) => ({
      name: SentText.of(name),
      value: SentText.of(value),
    }));
    this.#added = labels.filter(isInKey);
    this.#replaced = labels.map(({ name }) => name);
  }

  /**
   * Clears the cached target. Call it before each cut, because another request may have overwritten both the key buffer
   * and the bytes that the cached target points to.
   */
  forgetTarget(): void {
    this.#lastInstance.set(0, 0);
  }

  /** Returns the shard of all series of this target. Undefined if it has no `instance`, or if its job is spread. */
  ofTarget(job: SentText, instance: SentText): number | undefined {
    if (instance.length === 0) return undefined;
    if (!instance.equals(this.#lastInstance) || !job.equals(this.#lastJob)) {
      const spread = indexOf(this.#spreadJobs, job);
      this.#lastJob.setTo(job);
      this.#lastInstance.setTo(instance);
      this.#lastSpreadBy = spread < 0 ? undefined : this.#spreadBy[spread];
      this.#targetLength = append(instance, append(job, 0));
      this.#lastShard = this.#shardOfKey(this.#targetLength);
    }
    return this.#lastSpreadBy === undefined ? this.#lastShard : undefined;
  }

  /** Returns the shard of one series. Call it directly after `ofTarget` has returned undefined for that series. */
  ofSeries(labels: SentLabels): number {
    if (labels.instance.length === 0) return this.#ofAllLabels(labels);
    const spreadBy = this.#lastSpreadBy as readonly SpreadLabel[];
    let length = this.#targetLength;
    for (let at = 0; at < spreadBy.length; at++) {
      const { name, value = this.#value } = spreadBy[at] as SpreadLabel;
      if (value === this.#value) labels.find(name, value);
      if (value.length > 0) length = append(value, append(name, length));
    }
    return length === this.#targetLength ? this.#lastShard : this.#shardOfKey(length);
  }

  #ofAllLabels(labels: SentLabels): number {
    let sorted = 0;
    for (let at = 0; at < labels.count; at++) {
      const label = labels.at(at);
      if (isInKey(label) && indexOf(this.#replaced, label.name) < 0) this.#insert(label, sorted++);
    }
    for (let at = 0; at < this.#added.length; at++) this.#insert(this.#added[at] as SentLabel, sorted++);
    this.forgetTarget();
    let length = 0;
    for (let at = 0; at < sorted; at++) {
      const { name, value } = this.#sorted[at] as SentLabel;
      length = append(value, append(name, length));
    }
    return this.#shardOfKey(length);
  }

  /** One step of an insertion sort. Prometheus sends labels sorted by name, but vmagent does not. */
  #insert(label: SentLabel, count: number): void {
    const sorted = this.#sorted;
    let at = count;
    for (; at > 0 && label.name.isBefore((sorted[at - 1] as SentLabel).name); at--)
      sorted[at] = sorted[at - 1] as SentLabel;
    sorted[at] = label;
  }

  #shardOfKey(length: number): number {
    return hashMod(xxHash64View(key, length), this.#shards);
  }
}

const isInKey = ({ name, value }: SentLabel): boolean => value.length > 0 && indexOf(metadataNames, name) < 0;

function indexOf(texts: readonly SentText[], text: SentText): number {
  for (let at = 0; at < texts.length; at++) if (text.equals(texts[at] as SentText)) return at;
  return -1;
}

/** Adds a text to the key, which has `length` bytes so far. Returns the new length. */
function append({ view, start, end }: SentText, length: number): number {
  if (length + end - start >= keyBytesMax) return length;
  let from = start;
  let to = length;
  for (; from + 4 <= end; from += 4, to += 4) key.setInt32(to, view.getInt32(from, true), true);
  for (; from < end; from++, to++) key.setUint8(to, view.getUint8(from));
  key.setUint8(to, separator);
  return to + 1;
}
