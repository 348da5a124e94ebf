/** Finds the shards of one request's series from the bytes of their labels. It builds the key of `placementKey` without strings. */
import type { ShardTable } from '../../../cluster/index.ts';
import { type SentLabel, type SentLabels, SentText, type WriteRules } from '../../../formats/remote/index.ts';
import { hashMod, metadataLabels, xxHash64View } from '../../../lib/model/index.ts';

/** Placing is synchronous, so all requests of a thread share it. A series with a longer key goes to a wrong worker, which passes it on. */
const keyBytesMax = 64 << 10;
const key = new DataView(new ArrayBuffer(keyBytesMax));
const separator = 0xff;
const metadataNames = Array.from(metadataLabels, SentText.of);

interface SpreadLabel {
  readonly name: SentText;
  /** Set if the sender's rules replace the value that was sent. */
  readonly value: SentText | undefined;
}

export class SentPlacer {
  readonly #shards: number;
  readonly #spreadJobs: readonly SentText[];
  /** For each spread job, the further labels that place its series, in order. */
  readonly #spreadBy: readonly (readonly SpreadLabel[])[];
  readonly #tenant: SentLabel | undefined;
  /** The labels that are not stored as they were sent. */
  readonly #replaced: readonly SentText[];
  /** The labels of the current key. */
  readonly #sorted: SentLabel[] = [];
  readonly #value = new SentText(key);
  // Adjacent series usually come from one target.
  readonly #lastJob = new SentText(key);
  readonly #lastInstance = new SentText(key);
  #lastShard = 0;
  #lastSpreadBy: readonly SpreadLabel[] | undefined;
  /** The key begins with so many bytes of that target. */
  #targetLength = 0;

  constructor({ shards, placement }: ShardTable, { tenant, replicaLabel }: WriteRules) {
    const jobs = placement?.jobs.filter(({ labels }) => labels.length > 0) ?? [];
    const spreadLabel = (name: string): SpreadLabel => {
      const value = name === tenant?.label ? tenant.value : name === replicaLabel ? '' : undefined;
      return { name: SentText.of(name), value: value === undefined ? undefined : SentText.of(value) };
    };
    this.#shards = shards.length;
    this.#spreadJobs = jobs.map(({ job }) => SentText.of(job));
    this.#spreadBy = jobs.map(({ labels }) => labels.map(spreadLabel));
    this.#tenant = tenant && { name: SentText.of(tenant.label), value: SentText.of(tenant.value) };
    this.#replaced = [tenant?.label, replicaLabel].filter((name) => name !== undefined).map(SentText.of);
  }

  /** Call it before each cut, because another request has used the key and the memory of this one. */
  forgetTarget(): void {
    this.#lastInstance.set(0, 0);
  }

  /** Undefined if other labels place the target's series too. */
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

  /** For a series that `ofTarget` has just not placed. */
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
    if (this.#tenant !== undefined && isInKey(this.#tenant)) this.#insert(this.#tenant, sorted++);
    this.forgetTarget();
    let length = 0;
    for (let at = 0; at < sorted; at++) {
      const { name, value } = this.#sorted[at] as SentLabel;
      length = append(value, append(name, length));
    }
    return this.#shardOfKey(length);
  }

  /** Prometheus sends labels in order, but vmagent does not. */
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
