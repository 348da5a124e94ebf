/** The samples of a Prometheus directory that are not in a block yet: the WAL, the WBL and chunks_head. */
import {
  type DataDirectory,
  damageText,
  headChunks,
  type RecordVisitor,
  readRecord,
  type SourceFile,
  segmentRecords,
} from '../../../formats/prometheus_files/index.ts';
import { counted } from '../progress.ts';
import type { Scope } from './scope.ts';
import type { SeriesSorter } from './series_sorter.ts';
import type { Part } from './source.ts';

const unknown = -2;
const excluded = -1;
const pageRefs = 256;

/** The group of each series reference, in about a byte per series: Prometheus numbers series consecutively. */
class RefGroups {
  readonly #pages = new Map<number, Int8Array>();

  get(ref: number): number {
    return this.#pages.get(Math.floor(ref / pageRefs))?.[ref % pageRefs] ?? unknown;
  }

  set(ref: number, group: number): void {
    const number = Math.floor(ref / pageRefs);
    const page = this.#pages.get(number) ?? new Int8Array(pageRefs).fill(unknown);
    page[ref % pageRefs] = group;
    this.#pages.set(number, page);
  }
}

export function headBytes({ wal, wbl, headChunks: chunks }: DataDirectory): number {
  return [...wal, ...wbl, ...chunks].reduce((sum, file) => sum + file.size, 0);
}

/** Reads the head into `sorter`. `onProgress` receives the bytes read so far. Undefined if no sample is selected. */
export function readHead(
  directory: DataDirectory,
  scope: Scope,
  sorter: SeriesSorter,
  onProgress: (bytes: number) => void,
): Part | undefined {
  const replay = new Replay(directory, scope, sorter, onProgress);
  replay.log(directory.wal, true);
  replay.log(directory.wbl, false);
  for (const file of directory.headChunks) replay.chunks(file);
  if (replay.orphans > 0) {
    const samples = counted(replay.orphans, 'sample');
    scope.findings.warnings.add(
      `Skipping ${samples} in the WAL that refer to unknown series, as Prometheus does.`,
    );
  }
  if (replay.samples === 0) return undefined;
  const files = [...directory.wal, ...directory.wbl].map((file) => `${directory.nameOf(file)}:${file.size}`);
  return { name: 'the WAL', key: files.join(), samples: replay.samples, read: (group) => sorter.read(group) };
}

class Replay {
  samples = 0;
  orphans = 0;
  readonly #directory: DataDirectory;
  readonly #scope: Scope;
  readonly #sorter: SeriesSorter;
  readonly #onProgress: (bytes: number) => void;
  readonly #groups = new RefGroups();
  #bytes = 0;
  #earliestMs = Infinity;

  constructor(
    directory: DataDirectory,
    scope: Scope,
    sorter: SeriesSorter,
    onProgress: (bytes: number) => void,
  ) {
    this.#directory = directory;
    this.#scope = scope;
    this.#sorter = sorter;
    this.#onProgress = onProgress;
  }

  log(files: readonly SourceFile[], isInOrder: boolean): void {
    const visitor = this.#visitor(isInOrder);
    for (const file of files) {
      const onDamage = (reason: string): void =>
        this.#scope.findings.onDamage(this.#directory.nameOf(file), reason);
      for (const { bytes, offset } of segmentRecords(file, file === files.at(-1), onDamage)) {
        try {
          readRecord(bytes, visitor);
        } catch (error) {
          onDamage(`record before offset ${offset}: ${damageText(error)}`);
        }
        this.#onProgress(this.#bytes + offset);
      }
      this.#bytes += file.size;
    }
  }

  /** These chunks fill the gaps of a WAL that is damaged, or that Prometheus has repaired by truncating it. */
  chunks(file: SourceFile): void {
    const { stored } = this.#scope;
    const range = { minMs: Math.max(stored.minMs, this.#directory.headMinMs), maxMs: stored.maxMs };
    // A chunk from before the WAL began may be left from a deleted WAL, whose references meant other series.
    const minMs = Math.max(range.minMs, this.#earliestMs);
    for (const chunk of headChunks(file)) {
      const group = this.#groups.get(chunk.ref);
      if (group >= 0 && chunk.maxMs >= minMs && chunk.minMs <= range.maxMs)
        this.#sorter.addChunk(group, chunk, range);
    }
    this.#bytes += file.size;
    this.#onProgress(this.#bytes);
  }

  #visitor(isInOrder: boolean): RecordVisitor {
    const [scope, sorter, groups] = [this.#scope, this.#sorter, this.#groups];
    const minMs = isInOrder ? this.#directory.headMinMs : -Infinity;
    return {
      series: (ref, given) => {
        const labels = Number.isSafeInteger(ref) && ref >= 0 ? scope.admit(given) : undefined;
        groups.set(ref, labels === undefined ? excluded : scope.groupOf(labels));
        if (labels !== undefined) sorter.addSeries(groups.get(ref), ref, labels);
      },
      sample: (sample) => {
        if (isInOrder && sample.timeMs < this.#earliestMs) this.#earliestMs = sample.timeMs;
        if (sample.timeMs < minMs) return;
        const group = groups.get(sample.ref);
        if (group === unknown) this.orphans++;
        if (group < 0 || !scope.admitTime(sample.timeMs)) return;
        this.samples++;
        sorter.addSample(group, sample, isInOrder);
      },
      deletion: (ref, range) => {
        if (groups.get(ref) >= 0) sorter.addDeletion(groups.get(ref), ref, range);
      },
      eviction: (ref) => {
        if (groups.get(ref) >= 0) sorter.addEviction(groups.get(ref), ref);
      },
    };
  }
}
