/** Writes the parts of a source to the cluster and verifies that it has them. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { type Clock, errorText } from '../../../lib/base/index.ts';
import type { SeriesWriter, TransferClient, WriteCounts } from '../../../storage/transfer/index.ts';
import type { Progress } from '../progress.ts';
import { countSamples } from './count.ts';
import type { Findings } from './findings.ts';
import { emptyTally, type ResumeFile, type Tally } from './resume_file.ts';
import { type Agreement, groupCount, type Part } from './source.ts';

/** `activity` is what the import does other than reading. */
type OnProgress = (share: number, activity?: string) => void;

/** Reading is synchronous. After this many samples it lets the requests in flight advance. */
const samplesPerTurn = 100_000;

export interface CopyOptions {
  readonly client: TransferClient;
  readonly parts: readonly Part[];
  readonly selectors: readonly string[];
  readonly findings: Findings;
  readonly resume: ResumeFile;
  readonly progress: Progress;
  readonly clock: Clock;
  /** How often the progress is saved, for which the writer is flushed. */
  readonly saveIntervalMs: number;
}

export class Copy {
  readonly #options: CopyOptions;
  readonly #writer: SeriesWriter;
  readonly #total: number;
  /** The cluster's count for a part's time range when it was found to have all of the part. */
  readonly #completeCounts = new Map<Part, number>();
  #savedMs: number;
  #sent = 0;

  constructor(options: CopyOptions) {
    this.#options = options;
    this.#writer = options.client.writer();
    this.#total = options.parts.reduce((sum, part) => sum + part.samples, 0);
    this.#savedMs = options.clock.monotonicMs();
  }

  /** The samples that the cluster has acknowledged, in this run or an earlier one. */
  get samples(): number {
    const { parts, resume } = this.#options;
    return parts.reduce((sum, part) => sum + resume.tallyOf(part).samples, 0);
  }

  async write(): Promise<void> {
    const { parts, resume, progress, findings } = this.#options;
    progress.begin('Importing', this.#total, this.samples);
    let done = 0;
    for (const part of parts) {
      const tally = resume.tallyOf(part);
      for (const [where, reason] of tally.damage) findings.onDamage(where, reason);
      const onProgress: OnProgress = (_, activity) =>
        progress.update(done + Math.min(tally.samples, part.samples), this.#sent, activity);
      const isNew = tally.groups < groupCount;
      await this.#writePart(part, tally, onProgress);
      if (isNew && part.fetch !== undefined) {
        // Looking up its samples at the end would download it again.
        await this.flush();
        await this.#missing(part, tally, onProgress);
      }
      done += part.samples;
    }
    await this.flush();
  }

  async flush(): Promise<WriteCounts> {
    const counts = await this.#writer.flush();
    this.#options.resume.save();
    this.#savedMs = this.#options.clock.monotonicMs();
    return counts;
  }

  /** Writes a part again if samples are missing. Returns the parts that still lack samples, and how many. */
  async verify(): Promise<Map<Part, number>> {
    const { parts, resume, progress } = this.#options;
    progress.begin('Verifying', this.#total);
    const incomplete = new Map<Part, number>();
    let done = 0;
    for (const part of parts) {
      const onProgress: OnProgress = (share, activity) =>
        progress.update(done + share * part.samples, undefined, activity);
      const tally = resume.tallyOf(part);
      if ((await this.#missing(part, tally, onProgress)) > 0) {
        progress.say(`The cluster lacks samples of ${part.name}; importing them again.`);
        await this.#writePart(part, Object.assign(tally, emptyTally()), onProgress);
        await this.flush();
        const missing = await this.#missing(part, tally, onProgress);
        if (missing > 0) incomplete.set(part, missing);
      }
      done += part.samples;
    }
    return incomplete;
  }

  async #writePart(part: Part, tally: Tally, onProgress: OnProgress): Promise<void> {
    const { clock, findings, saveIntervalMs } = this.#options;
    while (tally.groups < groupCount) {
      const known = findings.damage.size;
      const agreement = await this.#fetch(part, onProgress);
      // The groups that an earlier run wrote came from another download, whose counts they keep.
      if (tally.agreement === undefined || agreement?.difference !== undefined) tally.agreement = agreement;
      await this.#send(part, tally.groups, this.#writer, tally, () => onProgress(0));
      tally.damage.push(...[...findings.damage].slice(known));
      tally.groups++;
      if (clock.monotonicMs() - this.#savedMs >= saveIntervalMs) await this.flush();
    }
  }

  async #fetch(part: Part, onProgress: OnProgress): Promise<Agreement | undefined> {
    try {
      return await part.fetch?.((activity) => onProgress(0, activity));
    } catch (cause) {
      throw new Error(`failed to read ${part.name}: ${errorText(cause)}`, { cause });
    }
  }

  async #send(
    part: Part,
    group: number,
    writer: SeriesWriter,
    tally: Tally,
    onTurn: () => void,
  ): Promise<void> {
    for (const series of part.read(group)) {
      const { timestamps } = series;
      const turns = Math.floor(this.#sent / samplesPerTurn);
      this.#sent += timestamps.length;
      tally.samples += timestamps.length;
      tally.minMs = Math.min(tally.minMs, timestamps[0] as number);
      tally.maxMs = Math.max(tally.maxMs, timestamps.at(-1) as number);
      await writer.add(series, part.span);
      if (Math.floor(this.#sent / samplesPerTurn) === turns) continue;
      await nextTurn();
      onTurn();
    }
  }

  /**
   * Equal counts suffice. A cluster that has other samples in the same time range, such as its own scrapes, has a higher
   * count, which proves nothing; then every sample is looked up.
   */
  async #missing(part: Part, tally: Tally, onProgress: OnProgress): Promise<number> {
    if (tally.samples === 0) return 0;
    const { client, selectors } = this.#options;
    const count = await countSamples(client, tally, selectors, onProgress);
    if (count === tally.samples || count === this.#completeCounts.get(part)) return 0;
    await this.#fetch(part, onProgress);
    const checker = client.writer({ isCheckOnly: true });
    const checked = emptyTally();
    for (let group = 0; group < groupCount; group++) {
      await this.#send(part, group, checker, checked, () => onProgress(checked.samples / tally.samples));
    }
    const { added } = await checker.flush();
    if (added === 0) this.#completeCounts.set(part, count);
    return added;
  }
}
