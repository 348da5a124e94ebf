/**
 * Opens a store whose files may be damaged, and keeps the record of what was lost. All repairs happen while the store
 * opens, in one order: record the incident, quarantine the damaged bytes, remove them from the store.
 * docs/design/replication.md gives the reasons.
 */

import { type Clock, type Counter, errorText, type Logger, type Registry } from '../../../lib/base/index.ts';
import { compactTime, type DamagedLog, isCorruption } from '../../../lib/disk/index.ts';
import { entriesOf, type KeyRange, type OpenEngine, type StoreEngine } from '../engine.ts';
import { tsdbMetrics } from '../metrics.ts';
import { reusedMetrics } from '../reused_metrics.ts';
import type { WalCopy } from '../split/split_record.ts';
import { shardsFrom } from '../wal/keys.ts';
import { CountedEngine } from './counted_engine.ts';
import { allKeys, formatRange, type Incident, type Loss, type RepairRequest } from './incident.ts';
import { hex, lostRanges, mayAffectBlocks, type StoreSpan } from './lost_ranges.ts';
import type { DatabaseFiles, RecordDamage, StoreFiles } from './store_files.ts';

/** The causes that an incident lists and logs. */
const causesMax = 10;

interface Deps {
  readonly clock: Clock;
  readonly log: Logger;
  readonly registry: Registry;
}

export class StoreIntegrity {
  readonly files: StoreFiles;
  incidents: Incident[] = [];
  /** Shards in which a read ran into damage since they were last verified; `files` when the engine reported corruption. */
  readonly suspects: Set<number | 'files'> = new Set();
  readonly #deps: Deps;
  readonly #corruptions: Counter;
  readonly #counted = new Set<string>();
  #request: RepairRequest | undefined;
  #assessed: Incident | undefined;
  #isChecked = false;
  /** After a failed write it is opened again unchecked, because the group commit repeats what it has lost. */
  #writtenSegment: number | undefined;
  #saved: Promise<void> = Promise.resolve();

  constructor(files: StoreFiles, deps: Deps) {
    this.files = files;
    this.#deps = deps;
    this.#corruptions = reusedMetrics(deps.registry).counter(
      'torchring_tsdb_corruptions_total',
      'Damaged files, blocks and WAL ranges found while opening or checking a store.',
    );
  }

  /** The incident whose findings have not been assessed yet. */
  get unassessed(): Incident | undefined {
    return this.incidents.find(({ losses }) => losses === undefined);
  }

  /** Set when the store was opened to repair damage that was found at run time. */
  get request(): RepairRequest | undefined {
    return this.#request;
  }

  /** What this opening of the store has found and repaired. */
  get assessed(): Incident | undefined {
    return this.#assessed;
  }

  /** Checks and repairs the files before the engine first opens them. */
  guard(openEngine: OpenEngine): OpenEngine {
    return async (path, segment) => {
      const files = segment === undefined ? this.files : this.files.segment(segment.number);
      const open = async (): Promise<CountedEngine> =>
        CountedEngine.wrap(await openEngine(path, segment), files, () => this.suspects.add('files'));
      if (segment === undefined) return this.#isChecked ? open() : this.#openMain(open);
      const isWritten = segment.writeBufferBytes !== undefined;
      if (isWritten && segment.number === this.#writtenSegment) return open();
      if (segment.isVerified !== true) await files.repairTables([], this.record);
      const engine = await this.#checkAndOpen(files, open).catch(async (error: unknown) => {
        if (!isCorruption(error)) throw error;
        await files.rebuild(errorText(error), this.record);
        return this.#checkAndOpen(files, open);
      });
      if (isWritten) this.#writtenSegment = segment.number;
      if (this.unassessed !== undefined) this.suspects.add('files');
      return engine;
    };
  }

  async #openMain(open: () => Promise<CountedEngine>): Promise<StoreEngine> {
    this.incidents = await this.files.listIncidents();
    this.#request = await this.files.readNote('repair');
    await this.#repairFiles(this.#request ?? { tables: [] });
    const engine = await this.#checkAndOpen(this.files, open);
    this.#isChecked = true;
    return engine;
  }

  async #checkAndOpen(files: DatabaseFiles, open: () => Promise<CountedEngine>): Promise<StoreEngine> {
    const logs = await files.checkLogs();
    for (const log of logs) if (log.kind === 'hole') await this.#quarantineLog(log);
    const engine = await open();
    const { lostWrites } = engine;
    const hasLostTail = (lostWrites ?? 0) > 0;
    // A damaged end is harmless when the counter shows that no completed write was in it.
    const ends = logs.filter(({ kind }) =>
      hasLostTail ? kind !== 'hole' : kind === 'tail' && lostWrites === undefined,
    );
    for (const log of ends) await this.#quarantineLog(log);
    if (!hasLostTail) return engine;
    if (ends.length === 0) tsdbMetrics(this.#deps.registry).logCorruptions.inc();
    const isEmpty = await engine.firstKey(shardsFrom(0)).then(
      (key) => key === undefined,
      () => false,
    );
    if (isEmpty && files === this.files) await this.record('the store has lost all its data', [allKeys]);
    else await this.record(`the last ${lostWrites} writes are missing from the WAL`, [{ kind: 'tail' }]);
    await engine.write([], true);
    return engine;
  }

  #repairFiles({ tables, rebuildReason }: Omit<RepairRequest, 'shards'>): Promise<void> {
    if (rebuildReason !== undefined) return this.files.rebuild(rebuildReason, this.record);
    return this.files.repairTables(tables, this.record);
  }

  async #quarantineLog({ name, offset, kind, contents }: DamagedLog): Promise<void> {
    tsdbMetrics(this.#deps.registry).logCorruptions.inc();
    const id = await this.record(`${name} is damaged at byte ${offset}`, [
      { kind: kind === 'hole' ? kind : 'tail' },
    ]);
    await this.files.quarantine(id, name, contents);
  }

  /** When `open` fails with corruption, which must leave the store closed, verifies and repairs all files and runs it again. */
  async retryAfterRepair<T>(open: () => Promise<T>): Promise<T> {
    try {
      return await open();
    } catch (error) {
      if (!isCorruption(error)) throw error;
      const { tables } = await this.files.checkTables(() => Promise.resolve(), this.record);
      await this.#repairFiles(tables.length > 0 ? { tables } : { tables, rebuildReason: errorText(error) });
      return open();
    }
  }

  readonly record: RecordDamage = async (cause, findings) => {
    let incident = this.unassessed;
    if (incident === undefined) {
      const id = `${compactTime(this.#deps.clock.nowMs())}-${this.files.name}`;
      incident = { formatVersion: 1, id, causes: [], findings: [] };
      this.incidents.push(incident);
      this.#deps.log.warn(
        { store: this.files.name, cause },
        'Found damaged data; checking the rest of the store',
      );
    }
    // A table is found by a check, and again by the repair that follows it.
    if (!this.#counted.has(cause)) this.#corruptions.inc();
    this.#counted.add(cause);
    const { causes, findings: known } = incident;
    if (causes.length < causesMax && !causes.includes(cause)) causes.push(cause);
    const knownTexts = new Set(known.map((finding) => JSON.stringify(finding)));
    known.push(...findings.filter((finding) => !knownTexts.has(JSON.stringify(finding))));
    await this.save(incident);
    return incident.id;
  };

  save(incident: Incident): Promise<void> {
    const write = (): Promise<void> => this.files.saveIncident(incident);
    this.#saved = this.#saved.then(write, write);
    return this.#saved;
  }

  /** Copies keys that are about to be removed: one line each, with the key in hexadecimal and the value in base64. */
  quarantineKeys(incidentId: string, engine: StoreEngine, range: KeyRange): Promise<void> {
    async function* lines(): AsyncGenerator<string> {
      for await (const [key, value] of entriesOf(engine, range))
        yield `${hex(key)} ${Buffer.from(value).toString('base64')}\n`;
    }
    return this.files.quarantine(incidentId, `keys-${hex(range.from)}.txt`, lines());
  }

  /** Records damage that replay found, and quarantines the keys that replay is about to delete. */
  async recordWalDamage(
    shard: number,
    cause: string,
    engine: StoreEngine,
    removed: readonly KeyRange[],
  ): Promise<void> {
    const id = await this.record(`WAL of shard ${shard}: ${cause}`, [{ kind: 'wal', shard }]);
    for (const range of removed) await this.quarantineKeys(id, engine, range);
  }

  /** Whether every block that the shard has in the engine has to be verified before the shard opens. */
  mustVerifyBlocks(shard: number): boolean {
    if (this.#request?.shards.includes(shard) === true) return true;
    return this.unassessed?.findings.some((finding) => mayAffectBlocks(finding, shard)) === true;
  }

  /** Ends the opening: turns the findings into time ranges. `shards` are all that can live in the store. */
  async assess(
    shards: readonly number[],
    span: StoreSpan,
    walCopies: readonly WalCopy[] = [],
  ): Promise<void> {
    const incident = this.unassessed;
    if (incident !== undefined) {
      const losses = shards.flatMap((shard) =>
        lostRanges(incident.findings, shard, span).map(
          (range): Loss => ({ shard, ...range, state: 'detected' }),
        ),
      );
      // A WAL that was copied after the damage lacks the same records.
      for (const { parent, child } of walCopies)
        losses.push(
          ...losses.filter(({ shard }) => shard === parent).map((loss) => ({ ...loss, shard: child })),
        );
      this.suspects.delete('files');
      incident.losses = losses;
      this.#assessed = incident;
      await this.save(incident);
      const { id, causes } = incident;
      const range = losses.length === 0 ? 'none' : formatRange(losses);
      const fields = {
        store: this.files.name,
        causes: causes.join('; '),
        range,
        quarantine: this.files.quarantinePath(id),
      };
      this.#deps.log.error(
        fields,
        'Quarantined corrupt data; samples in the range may be missing on this node',
      );
    }
    if (this.#request !== undefined) await this.files.writeNote('repair', undefined);
  }

  /** Drops the finished incidents whose quarantine directory the operator has removed, after `accept` has resolved for each. */
  async forgetRemoved(accept: (incident: Incident) => Promise<void> = async () => undefined): Promise<void> {
    if (this.incidents.length === 0) return;
    const known = new Set(this.incidents);
    // An incident that is not saved yet has no directory either.
    await this.#saved.catch(() => undefined);
    const kept = new Set((await this.files.listIncidents()).map(({ id }) => id));
    const isFinished = ({ state }: Loss): boolean => state === 'repaired' || state === 'lost';
    const removed = [...known].filter((one) => !kept.has(one.id) && one.losses?.every(isFinished) === true);
    for (const incident of removed) await accept(incident);
    this.incidents = this.incidents.filter((one) => !removed.includes(one));
  }
}
