/** The dashboards that a node serves: the built-in ones, and the files under --web.dashboards.path as of the last reload. */
import { hash } from 'node:crypto';
import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { errorText, type Logger } from '../../lib/base/index.ts';
import { decodeFileText } from '../../lib/config/index.ts';
import { parseDashboardJson, textOf, textsOf, uidFrom } from '../dashboards/index.ts';

const builtInDirectory = fileURLToPath(new URL('../../../deploy/grafana/dashboards/', import.meta.url));

const mebibyte = 1024 * 1024;
const fileBytesMax = 10 * mebibyte;
const totalBytesMax = 100 * mebibyte;
const depthMax = 8;

export interface CatalogEntry {
  readonly uid: string;
  readonly title: string;
  readonly description: string;
  readonly tags: readonly string[];
  /** The file's subdirectory. */
  readonly folder: string;
  readonly builtIn: boolean;
}

interface Contents {
  readonly byUid: Map<string, { readonly entry: CatalogEntry; readonly path: string; readonly json: Buffer }>;
  /** One line for each file or directory that could not be loaded. */
  readonly problems: string[];
  bytes: number;
}

const sortKey = ({ builtIn, folder, title }: CatalogEntry): string =>
  `${Number(builtIn)}${folder}\n${title}`.toLowerCase();

export const catalogOrder = (a: CatalogEntry, b: CatalogEntry): number => (sortKey(a) < sortKey(b) ? -1 : 1);

function addDashboard(root: string, names: readonly string[], text: string, contents: Contents): void {
  const path = join(root, ...names);
  const given = parseDashboardJson(text);
  const name = names.join('/').replace(/\.json$/i, '');
  const builtIn = root === builtInDirectory;
  let uid = uidFrom(textOf(given['uid']) || name);
  if (contents.byUid.has(uid)) {
    // A user's file replaces the built-in dashboard with its UID. Copies of one file remain reachable by their names.
    if (builtIn) return;
    const other = contents.byUid.get(uid)?.path;
    uid = uidFrom(name);
    // Names in another script all lose their letters.
    if (contents.byUid.has(uid) && /[^ -~]/.test(name)) uid += hash('sha256', name).slice(0, 8);
    if (contents.byUid.has(uid)) throw new Error(`its UID is already used by ${other}`);
  }
  const title = textOf(given['title']) || name;
  const json = Buffer.from(JSON.stringify({ ...given, uid, title }));
  if (!builtIn && contents.bytes + json.length > totalBytesMax)
    throw new Error(`the dashboards exceed ${totalBytesMax / mebibyte} MiB in total`);
  contents.bytes += json.length;
  const [description, tags] = [textOf(given['description']), [...new Set(textsOf(given['tags']))]];
  const entry = { uid, title, description, tags, folder: names.slice(0, -1).join('/'), builtIn };
  contents.byUid.set(uid, { entry, path, json });
}

/** Hidden entries are skipped: a mounted ConfigMap has each file there once more. */
async function readTree(root: string, names: readonly string[], contents: Contents): Promise<void> {
  const path = join(root, ...names);
  try {
    const stats = await stat(path);
    if (stats.isDirectory()) {
      if (names.length > depthMax) throw new Error(`more than ${depthMax} directories deep`);
      for (const name of (await readdir(path)).sort())
        if (!name.startsWith('.')) await readTree(root, [...names, name], contents);
    } else if (names.length === 0) throw new Error('not a directory');
    else if (stats.isFile() && /\.json$/i.test(path)) {
      if (stats.size > fileBytesMax) throw new Error(`larger than ${fileBytesMax / mebibyte} MiB`);
      addDashboard(root, names, decodeFileText(await readFile(path)), contents);
    }
  } catch (error) {
    contents.problems.push(`${path}: ${errorText(error)}`);
  }
}

export class DashboardCatalog {
  readonly #directory: string;
  readonly #log: Logger;
  #contents: Promise<Contents> | undefined;
  #documents: ReadonlyMap<string, string> = new Map();
  #scrapeIntervalMs = 15_000;

  /** An empty `directory` leaves only the built-in dashboards, which are read at the first request. */
  constructor(directory: string, log: Logger) {
    this.#directory = directory;
    this.#log = log;
  }

  /** Later requests wait for the new files. A bad file is reported, and never fails a reload. */
  reload(scrapeIntervalMs: number): void {
    this.#scrapeIntervalMs = scrapeIntervalMs;
    if (this.#directory !== '') this.#contents = this.#read();
  }

  /** Dashboards that are not files, by `NAMESPACE/CONFIGMAP/KEY`. They are parsed at the next request. */
  setDocuments(documents: ReadonlyMap<string, string>): void {
    this.#documents = documents;
    this.#contents = undefined;
  }

  async #read(): Promise<Contents> {
    const contents: Contents = { byUid: new Map(), problems: [], bytes: 0 };
    if (this.#directory !== '') await readTree(this.#directory, [], contents);
    for (const path of [...this.#documents.keys()].sort()) {
      const [namespace = '', ...rest] = path.split('/');
      try {
        addDashboard('ConfigMap', [namespace, rest.join('-')], this.#documents.get(path) ?? '', contents);
      } catch (error) {
        contents.problems.push(`ConfigMap/${path}: ${errorText(error)}`);
      }
    }
    await readTree(builtInDirectory, [], contents);
    for (const err of contents.problems) this.#log.warn({ err }, 'Failed to load a dashboard; skipping it');
    return contents;
  }

  #current(): Promise<Contents> {
    this.#contents ??= this.#read();
    return this.#contents;
  }

  async list(): Promise<{ dashboards: CatalogEntry[]; problems: string[]; scrapeIntervalMs: number }> {
    const { byUid, problems } = await this.#current();
    const dashboards = Array.from(byUid.values(), ({ entry }) => entry).sort(catalogOrder);
    return { dashboards, problems, scrapeIntervalMs: this.#scrapeIntervalMs };
  }

  async json(uid: string): Promise<Buffer | undefined> {
    return (await this.#current()).byUid.get(uid)?.json;
  }
}
