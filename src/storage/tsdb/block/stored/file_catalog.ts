/**
 * Matches a shard's catalog entries with its block files. It finishes what a crash interrupted, and rebuilds lost entries
 * from the files. A `.block` file is deleted only if the catalog says so, never because the catalog lacks it.
 */
import { errorText, type Logger } from '../../../../lib/base/index.ts';
import { entriesOf, type StoreEngine } from '../../engine.ts';
import { isMismatch } from '../errors.ts';
import type { BlockHeader } from '../format/block_header.ts';
import { type BlockId, KeyKind, kindRange, nameOfId, parseBlockKey } from '../format/keys.ts';
import { decodeFileEntry, headerPut } from './catalog_entry.ts';
import { lostDeletions } from './deletions_file.ts';
import { blockFileName, type FileId, parseFileName, temporaryFileName } from './file_format.ts';
import { readFileHeader } from './file_reader.ts';

/** Files, and the catalog entries that go once the files have gone. */
export interface Leftovers {
  readonly names: readonly string[];
  readonly entries: readonly BlockId[];
}

export interface FileCatalog {
  readonly headers: readonly BlockHeader[];
  /** Those of `headers` whose file does not exist. */
  readonly missing: readonly BlockHeader[];
  /** Blocks of which neither the entry nor the file's trailer can be read. */
  readonly damaged: readonly (BlockId & { readonly names: readonly string[] })[];
  readonly leftovers: Leftovers;
  /** The IDs of all blocks that have an entry or a file. */
  readonly ids: readonly BlockId[];
}

/** Everything that is stored under one start and generation. */
interface Traces {
  readonly id: BlockId;
  entry?: BlockHeader | 'obsolete' | 'damaged';
  readonly files: Map<string, FileId>;
}

export async function openFileCatalog(shard: number, engine: StoreEngine, log: Logger): Promise<FileCatalog> {
  const all = await findTraces(shard, engine);
  const [headers, missing, rebuilt]: [BlockHeader[], BlockHeader[], BlockHeader[]] = [[], [], []];
  const damaged: FileCatalog['damaged'][number][] = [];
  const leftovers = { names: [] as string[], entries: [] as BlockId[] };
  for (const { id, entry, files } of all) {
    const names = [...files.keys()];
    if (entry === 'obsolete' || (entry === undefined && names.every(isTemporary))) {
      leftovers.names.push(...names);
      if (entry === 'obsolete') leftovers.entries.push(id);
      continue;
    }
    const header = typeof entry === 'object' ? entry : await headerFromFile(files, engine, log);
    if (header === undefined) {
      damaged.push({ ...id, names });
      continue;
    }
    headers.push(header);
    if (header !== entry) rebuilt.push(header);
    const [temporary, final] = [temporaryFileName(shard, header), blockFileName(shard, header)];
    if (files.has(final)) leftovers.names.push(...names.filter(isTemporary));
    else if (files.has(temporary)) await engine.files.rename(temporary, final);
    else missing.push(header);
  }
  const deletions = await lostDeletions(shard, engine, rebuilt.length > 0, headers);
  if (rebuilt.length + deletions.length > 0)
    await engine.write([...deletions, ...rebuilt.map((header) => headerPut(shard, header))], true);
  if (rebuilt.length > 0)
    log.warn({ shard, blocks: rebuilt.length }, 'Rebuilt lost catalog entries from the block files');
  return { headers, missing, damaged, leftovers, ids: all.map(({ id }) => id) };
}

const isTemporary = (name: string): boolean => name.endsWith('.tmp');

async function findTraces(shard: number, engine: StoreEngine): Promise<Traces[]> {
  const byId = new Map<string, Traces>();
  const tracesOf = (id: BlockId): Traces => {
    const traces = byId.get(nameOfId(id)) ?? { id, files: new Map() };
    byId.set(nameOfId(id), traces);
    return traces;
  };
  for await (const [key, value] of entriesOf(engine, kindRange(shard, KeyKind.Catalog))) {
    const id = parseBlockKey(key);
    if (id?.number !== 0) continue;
    try {
      tracesOf(id).entry = decodeFileEntry(shard, id, value) ?? 'obsolete';
    } catch {
      tracesOf(id).entry = 'damaged';
    }
  }
  for (const entry of await engine.files.list(`${shard}`)) {
    const id = parseFileName(entry);
    if (id !== undefined) tracesOf(id).files.set(`${shard}/${entry}`, id);
  }
  return [...byId.values()];
}

async function headerFromFile(
  files: Traces['files'],
  engine: StoreEngine,
  log: Logger,
): Promise<BlockHeader | undefined> {
  const file = [...files].find(([name]) => !isTemporary(name)) ?? [...files][0];
  try {
    return file && (await readFileHeader(engine.files, ...file));
  } catch (error) {
    if (!isMismatch(error)) throw error;
    log.error({ reason: errorText(error) }, 'Skipping an unreadable block');
    return undefined;
  }
}
