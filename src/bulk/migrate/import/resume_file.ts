/**
 * Records how far an import has come, so that the same command continues there. It is only a shortcut: the final
 * verification also covers what an earlier run wrote.
 */
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { errorText } from '../../../lib/base/index.ts';
import type { Agreement, HistoryStart, Part } from './source.ts';

/** What the cluster has acknowledged of one part. */
export interface Tally {
  /** The groups below this one are complete. */
  groups: number;
  samples: number;
  minMs: number;
  maxMs: number;
  /** Found while reading those groups: where, and why. */
  damage: [string, string][];
  /** Absent unless the part was downloaded from a server. */
  agreement?: Agreement | undefined;
}

export function emptyTally(): Tally {
  return {
    groups: 0,
    samples: 0,
    minMs: Number.MAX_SAFE_INTEGER,
    maxMs: 0,
    damage: [],
    agreement: undefined,
  };
}

const startKey = 'start';

export class ResumeFile {
  /** Where a server's history began when the first run looked. */
  start: HistoryStart | undefined;
  readonly #path: string;
  readonly #tallies = new Map<string, Tally>();
  readonly #warn: (text: string) => void;
  #isWritable = true;

  /** `command` is everything that decides which samples are imported. */
  constructor(directory: string, command: unknown, warn: (text: string) => void) {
    this.#path = join(directory, `import-${digest(JSON.stringify(command))}.json`);
    this.#warn = warn;
    try {
      for (const [key, value] of JSON.parse(readFileSync(this.#path, 'utf8'))) {
        if (key === startKey && Number.isFinite(value.oldestMs + value.atMs)) this.start = value;
        // A period whose counts differed is downloaded again.
        else if (isTally(value) && value.agreement?.difference === undefined) this.#tallies.set(key, value);
      }
    } catch {
      // Without a usable file, the import starts from the beginning, which gives the same result.
    }
  }

  /** The caller updates it in place. */
  tallyOf(part: Part): Tally {
    const key = digest(part.key);
    const tally = this.#tallies.get(key) ?? emptyTally();
    this.#tallies.set(key, tally);
    return tally;
  }

  save(): void {
    if (!this.#isWritable) return;
    const temporary = `${this.#path}.${process.pid}`;
    try {
      mkdirSync(dirname(this.#path), { recursive: true });
      const begun = [...this.#tallies].filter(([, { groups }]) => groups > 0);
      writeFileSync(temporary, JSON.stringify([...begun, ...(this.start ? [[startKey, this.start]] : [])]));
      renameSync(temporary, this.#path);
    } catch (error) {
      this.#isWritable = false;
      this.#warn(
        `Failed to save the progress, so an interrupted import starts over. Set XDG_STATE_HOME to a writable directory: ${errorText(error)}`,
      );
    }
  }

  remove(): void {
    if (this.#isWritable) rmSync(this.#path, { force: true });
  }
}

function digest(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 24);
}

function isTally({ groups, samples, minMs, maxMs, damage }: Tally): boolean {
  return (
    [groups, samples, minMs, maxMs].every((value) => Number.isSafeInteger(value) && value >= 0) &&
    Array.isArray(damage) &&
    damage.every(Array.isArray)
  );
}
