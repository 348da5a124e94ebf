/** Finds the blocks in a bucket of Thanos, or in one tenant's folder of a bucket of Mimir. */
import { posix } from 'node:path';
import {
  Block,
  type BlockMeta,
  damageText,
  deletionMarksOf,
  isBlockName,
  parseMeta,
} from '../../../formats/prometheus_files/index.ts';
import type { Bucket } from '../../../storage/objects/index.ts';
import { mapAhead } from '../../backup/index.ts';
import { counted, type Progress } from '../progress.ts';
import type { Findings } from './findings.ts';

export interface ListedBlock {
  readonly name: string;
  readonly meta: BlockMeta;
  /** Empty, or with a trailing slash. */
  readonly folder: string;
  /** The sizes of its files, by their path within the folder. */
  readonly sizes: ReadonlyMap<string, number>;
}

export interface Listing {
  /** Oldest first. */
  readonly blocks: readonly ListedBlock[];
  readonly markedForDeletion: readonly string[];
}

type Folders = Map<string, Map<string, number>>;

const tenantsShown = 10;

export async function listBlocks(bucket: Bucket, findings: Findings, progress: Progress): Promise<Listing> {
  const folders = await listFolders(bucket, progress);
  const isMarked = (folder: string): boolean =>
    deletionMarksOf(folder).some((mark) => {
      const [first = '', rest = ''] = posix.join(folder, mark).split('/');
      return folders.get(first)?.has(rest) === true;
    });
  const names = folders.get('')?.has('meta.json') ? [''] : [...folders.keys()].filter(isBlockName).sort();
  const {
    marked = [],
    partial = [],
    whole = [],
  } = Object.groupBy(names, (name) => {
    if (isMarked(name)) return 'marked';
    // meta.json is uploaded last and deleted first.
    return folders.get(name)?.has('meta.json') ? 'whole' : 'partial';
  });
  if (partial.length > 0) {
    findings.warnings.add(
      `Skipping ${counted(partial.length, 'block')} without meta.json, such as block ${partial[0]}: an upload or a deletion is unfinished.`,
    );
  }
  if (folders.has('wal'))
    findings.warnings.add('Skipping the folder wal: a WAL is imported only from a directory.');
  progress.begin('Reading meta.json', whole.length);
  const blocks: ListedBlock[] = [];
  for await (const found of mapAhead(whole, (name) => readMeta(bucket, name, folders, findings))) {
    blocks.push(...found);
    progress.update(blocks.length);
  }
  return { blocks, markedForDeletion: marked.map(Block.nameOf) };
}

/** The sizes of the objects by their first folder, which is '' for those in none. Rejects if there is no block. */
async function listFolders(bucket: Bucket, progress: Progress): Promise<Folders> {
  const folders: Folders = new Map();
  const tenants = new Set<string>();
  let objects = 0;
  progress.begin(`Listing ${bucket.location}`, 0);
  for await (const { key, bytes } of bucket.list('')) {
    progress.update(0, undefined, counted(++objects, 'object'));
    const path = key.split('/');
    if (path.length > 2 && path.at(-1) === 'meta.json' && isBlockName(path.at(-2) as string))
      tenants.add(path.slice(0, -2).join('/'));
    const folder = path.length > 1 ? (path.shift() as string) : '';
    const sizes = folders.get(folder) ?? new Map<string, number>();
    folders.set(folder, sizes);
    if (['', 'chunks', 'markers'].includes(folder) || isBlockName(folder)) sizes.set(path.join('/'), bytes);
  }
  if (folders.get('')?.has('meta.json') || [...folders.keys()].some(isBlockName)) return folders;
  if (tenants.size === 0)
    throw new Error(
      `${bucket.location} has no blocks among its ${counted(objects, 'object')}; check the bucket and the prefix`,
    );
  const shown = [...tenants].sort().slice(0, tenantsShown);
  const more = tenants.size > shown.length ? ` and ${tenants.size - shown.length} more` : '';
  throw new Error(
    `${bucket.location} has blocks only in its folders ${shown.join(', ')}${more}. Import one at a time, such as ` +
      `${bucket.location.replace(/\/+$/, '')}/${shown[0]}, and tell tenants apart with --label`,
  );
}

async function readMeta(
  bucket: Bucket,
  key: string,
  folders: Folders,
  findings: Findings,
): Promise<ListedBlock[]> {
  const [name, folder] = [Block.nameOf(key || bucket.location), key && `${key}/`];
  const bytes = await bucket.get(`${folder}meta.json`);
  if (bytes === undefined) throw removedError(name);
  const sizes = new Map(folders.get(key));
  if (key === '') for (const [file, size] of folders.get('chunks') ?? []) sizes.set(`chunks/${file}`, size);
  try {
    return [{ name, folder, sizes, meta: parseMeta(Buffer.from(bytes).toString()) }];
  } catch (error) {
    findings.onDamage(name, `meta.json: ${damageText(error)}`);
    return [];
  }
}

export function removedError(name: string): Error {
  return new Error(
    `${name} was removed from the bucket during the import; stop the compactor if this happens again`,
  );
}
