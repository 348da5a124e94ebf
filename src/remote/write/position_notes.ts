/**
 * Keeps send positions in a shard's notes. A named entry has a note of its own. The unnamed entries of one URL share a
 * note, because an edit changes an entry's derived name, and only the list of the previous names shows which position
 * it continues. See docs/design/ingestion.md.
 */
import { type BatchMetadata, notePrefix } from '../../lib/model/index.ts';
import { joinPositions, type Position, parsePosition, positionJson } from './position.ts';

export type Notes = ReadonlyMap<string, BatchMetadata>;

export interface Destination {
  readonly name: string;
  /** The digest of the URL, if the entry has no `name` in the configuration. */
  readonly url?: string;
}

interface Entry {
  readonly name: string;
  readonly position: Position | undefined;
}

/** The unnamed entries of one URL, as they were configured when the note was written. */
interface UrlNote {
  readonly entries: readonly Entry[];
  /** Oldest first. An entry that is added again catches up. */
  readonly removed: readonly Entry[];
}

const removedMax = 8;
/** A numbered note that was written this long before the newest one belongs to an entry that was removed long ago. */
const abandonedAfterMs = 24 * 3_600_000;

const prefix = `${notePrefix}remote_write`;
const namedKey = (name: string): string => `${prefix}/${name}`;
const urlKey = (url: string): string => `${prefix}_url/${url}`;
/** Stored notes may number the unnamed entries of a URL in list order. */
const numberedKey = (url: string, index: number): string =>
  namedKey(index === 0 ? url : `${url}-${index + 1}`);

export const isPositionNote = ({ metric }: BatchMetadata): boolean => metric.startsWith(prefix);

/** `serial` makes the note differ from the one before, since replicas only store changes. */
const encodeNote = (metric: string, fields: object, serial: number): BatchMetadata => ({
  metric,
  type: '',
  unit: '',
  help: JSON.stringify({ version: 1, ...fields, serial }),
});

/** Undefined for anything but a note in a known format. */
function decodeNote(note: BatchMetadata | undefined): Readonly<Record<string, unknown>> | undefined {
  if (note === undefined) return undefined;
  try {
    const fields = JSON.parse(note.help);
    return fields.version === 1 ? fields : undefined;
  } catch {
    return undefined;
  }
}

const entryJson = ({ name, position }: Entry): object => ({ name, ...(position && positionJson(position)) });

const parseEntries = (json: unknown): Entry[] =>
  Array.isArray(json)
    ? json.map((each) => ({ name: String(each?.name), position: parsePosition(each) }))
    : [];

/** The positions in the numbered notes of a URL whose unnamed entries are now `names`. */
function numberedEntries(notes: Notes, url: string, names: readonly string[]): Entry[] {
  const numbered: ReturnType<typeof decodeNote>[] = [];
  while (numbered.length < names.length || notes.has(numberedKey(url, numbered.length)))
    numbered.push(decodeNote(notes.get(numberedKey(url, numbered.length))));
  const serials = numbered.map((note) => Number(note?.['serial'] ?? 0));
  const recent = numbered.filter((_, i) => Math.max(...serials) - (serials[i] ?? 0) < abandonedAfterMs);
  // An entry was removed along with the upgrade, and the numbers do not say which.
  const isAmbiguous = numbered.slice(names.length).some((note) => recent.includes(note));
  const all = isAmbiguous ? recent : [];
  return names.map((name, i) => ({
    name,
    position: joinPositions([numbered[i], ...all].map(parsePosition)),
  }));
}

function readUrlNote(notes: Notes, url: string, names: readonly string[]): UrlNote {
  const note = decodeNote(notes.get(urlKey(url)));
  if (note === undefined) return { entries: numberedEntries(notes, url, names), removed: [] };
  return { entries: parseEntries(note['entries']), removed: parseEntries(note['removed']) };
}

/** An entry that appears while others disappear is an edit of one of them, so it has to cover all their unsent samples. */
function reconfigured({ entries, removed }: UrlNote, names: readonly string[]): UrlNote {
  const gone = entries.filter(({ name }) => !names.includes(name));
  const successor = (name: string): Entry => {
    const before = gone.length > 0 ? gone : removed.filter((entry) => entry.name === name);
    return { name, position: joinPositions(before.map(({ position }) => position)) };
  };
  return {
    entries: names.map((name) => entries.find((entry) => entry.name === name) ?? successor(name)),
    removed: [...removed.filter(({ name }) => !names.includes(name)), ...gone].slice(-removedMax),
  };
}

export class PositionNotes {
  readonly #named: string[] = [];
  readonly #unnamedByUrl = new Map<string, string[]>();

  constructor(destinations: readonly Destination[]) {
    for (const { name, url } of destinations) {
      if (url === undefined) this.#named.push(name);
      else this.#unnamedByUrl.set(url, [...(this.#unnamedByUrl.get(url) ?? []), name]);
    }
  }

  /** By name, of the destinations that have a position. */
  read(notes: Notes): Map<string, Position> {
    const entries = [
      ...this.#named.map((name) => ({
        name,
        position: parsePosition(decodeNote(notes.get(namedKey(name)))),
      })),
      ...[...this.#unnamedByUrl].flatMap(
        ([url, names]) => reconfigured(readUrlNote(notes, url, names), names).entries,
      ),
    ];
    return new Map(
      entries.flatMap(({ name, position }) => (position === undefined ? [] : [[name, position]])),
    );
  }

  /** The notes that store the `changed` positions, and keep the others as they are in `notes`. */
  write(notes: Notes, changed: ReadonlyMap<string, Position>, serial: number): BatchMetadata[] {
    const written = this.#named.flatMap((name) => {
      const position = changed.get(name);
      return position === undefined ? [] : encodeNote(namedKey(name), positionJson(position), serial);
    });
    for (const [url, names] of this.#unnamedByUrl) {
      if (!names.some((name) => changed.has(name))) continue;
      const before = reconfigured(readUrlNote(notes, url, names), names);
      const entries = before.entries.map(({ name, position }) =>
        entryJson({ name, position: changed.get(name) ?? position }),
      );
      written.push(encodeNote(urlKey(url), { entries, removed: before.removed.map(entryJson) }, serial));
    }
    return written;
  }
}
