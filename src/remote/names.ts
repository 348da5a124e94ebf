/** Names of `remote_write` and `remote_read` entries that have none. A name depends only on its own entry. */
import { hash } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';

interface Entry {
  readonly name: string;
  readonly url: string;
}

/** These say how fast an entry is served, not which data goes where. */
const tuning: readonly string[] = ['remoteTimeoutMs', 'queueConfig', 'metadataConfig'];

const digest = (text: string): string => hash('sha256', text).slice(0, 6);

/** Leaves out the credentials, which may be rotated. */
export const urlDigest = (url: string): string => digest(url.replace(/^(\w+:\/\/)[^/]*@/, '$1'));

/** Gives each entry its `name`, or one derived from its URL and the settings that differ from `defaults`. */
export function withNames<T extends Entry>(configs: readonly T[], defaults: T): T[] {
  const seen = new Map<string, number>();
  return configs.map((config) => {
    if (config.name !== '') return config;
    const settings = Object.entries(config).filter(
      ([key, value]) =>
        key !== 'url' && !tuning.includes(key) && !isDeepStrictEqual(value, defaults[key as keyof T]),
    );
    const name = digest(
      settings.length === 0 ? config.url : JSON.stringify([config.url, settings], sortKeys),
    );
    // Only duplicates are numbered. They send the same data to the same place, so their order does not matter.
    const count = (seen.get(name) ?? 0) + 1;
    seen.set(name, count);
    return { ...config, name: count === 1 ? name : `${name}-${count}` };
  });
}

const sortKeys = (_key: string, value: unknown): unknown =>
  typeof value === 'object' && value !== null && !Array.isArray(value)
    ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)))
    : value;
