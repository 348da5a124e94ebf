/** The files beside a store that lives in a MemoryDisk. */
import type { CommitMark } from '../../../lib/disk/index.ts';
import type { Incident } from '../integrity/incident.ts';
import type { RecordDamage, StoreFiles, StoreNotes } from '../integrity/store_files.ts';

export class MemoryStoreFiles implements StoreFiles {
  readonly name = 'store';
  readonly incidents: Map<string, Incident> = new Map();
  readonly quarantined: Map<string, string> = new Map();
  readonly #notes: { -readonly [K in keyof StoreNotes]?: StoreNotes[K] | undefined } = {};
  mark: Uint8Array = new Uint8Array();
  isFull = false;
  freeBytes: number = 2 ** 40;
  /** Sorted keys, in hexadecimal, that the next start finds missing from a table. */
  lostKeys: string[] = [];

  readonly segments: Map<number, MemoryStoreFiles> = new Map();

  copy(): MemoryStoreFiles {
    const copy = new MemoryStoreFiles();
    for (const [id, incident] of this.incidents) copy.incidents.set(id, structuredClone(incident));
    for (const [number, files] of this.segments) copy.segments.set(number, files.copy());
    Object.assign(copy.#notes, structuredClone(this.#notes));
    copy.mark = this.mark.slice();
    return copy;
  }

  segment(number: number): MemoryStoreFiles {
    const files = this.segments.get(number) ?? new MemoryStoreFiles();
    this.segments.set(number, files);
    return files;
  }

  openCommitMark(): CommitMark {
    const write = (stamp: Uint8Array): void => {
      this.mark = stamp;
    };
    return { read: () => this.mark, write, close: () => undefined };
  }

  async readNote<K extends keyof StoreNotes>(name: K): Promise<StoreNotes[K] | undefined> {
    return this.#notes[name];
  }

  async writeNote<K extends keyof StoreNotes>(name: K, note: StoreNotes[K] | undefined): Promise<void> {
    this.#notes[name] = note;
  }

  async listIncidents(): Promise<Incident[]> {
    return structuredClone([...this.incidents.values()]);
  }

  async saveIncident(incident: Incident): Promise<void> {
    this.incidents.set(incident.id, structuredClone(incident));
  }

  quarantinePath(incidentId: string): string {
    return `quarantine/${incidentId}`;
  }

  async quarantine(
    incidentId: string,
    name: string,
    contents: Uint8Array | AsyncIterable<string>,
  ): Promise<void> {
    let text = '';
    for await (const piece of contents) text += piece;
    this.quarantined.set(`${incidentId}/${name}`, text);
  }

  async checkLogs(): Promise<[]> {
    return [];
  }

  async checkTables(): Promise<{ tables: [] }> {
    return { tables: [] };
  }

  async repairTables(_: readonly string[], record: RecordDamage): Promise<void> {
    const [first, ...rest] = this.lostKeys.splice(0);
    if (first !== undefined)
      await record('a table is damaged', [{ kind: 'keys', first, last: rest.at(-1) ?? first }]);
  }

  rebuild(reason: string): Promise<void> {
    return Promise.reject(new Error(`a store in memory cannot be rebuilt: ${reason}`));
  }

  async probeWrite(): Promise<void> {}

  async space(): Promise<{ freeBytes: number; totalBytes: number }> {
    return { freeBytes: this.isFull ? 0 : this.freeBytes, totalBytes: 2 ** 40 };
  }
}
