/** Builds the `__meta_*` labels of discovered targets. */
import { isIPv6, SocketAddress } from 'node:net';
import { Labels } from '../../lib/model/index.ts';
import { addressLabel } from './target_group.ts';

/** Label values by name, without the mechanism's prefix. Absent and empty values produce no label. */
export type Meta = Record<string, string | number | boolean | null | undefined>;
export type Tags = Readonly<Record<string, string | undefined>> | null | undefined;

export const sanitize = (name: string): string => name.replace(/[^a-zA-Z0-9_]/gu, '_');

export const hostPort = (host: string, port: number): string =>
  host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;

/** `,a,b,`: a regular expression can match an item without regard to its position. */
export const enclosed = (items: readonly string[], separator = ','): string =>
  separator + items.join(separator) + separator;

/** Undefined for an empty list, which then produces no label. */
export const enclosedIfAny = (
  items: readonly string[] | null | undefined,
  separator = ',',
): string | undefined => (items?.length ? enclosed(items, separator) : undefined);

/** An IPv6 address in its shortest form, as Prometheus prints one that it has parsed. Other text is unchanged. */
export const canonicalIp = (address: string): string =>
  isIPv6(address) ? new SocketAddress({ address, family: 'ipv6' }).address : address;

/** One label per tag. With `presentPrefix`, a second label marks that the tag exists. */
export function tagMeta(prefix: string, tags: Tags, presentPrefix?: string): Meta {
  const meta: Meta = {};
  for (const [key, value] of Object.entries(tags ?? {})) {
    const name = sanitize(key);
    meta[prefix + name] = value;
    if (presentPrefix !== undefined) meta[presentPrefix + name] = true;
  }
  return meta;
}

/** Prefixes each name with `__meta_<mechanism>_`, except `__address__` and `instance`. */
export function metaLabels(mechanism: string, meta: Meta): Labels {
  // Property names are interned, so all targets share one copy of each label name.
  const record: Record<string, string> = Object.create(null);
  for (const [name, value] of Object.entries(meta)) {
    const isPlain = name === addressLabel || name === 'instance';
    record[isPlain ? name : `__meta_${mechanism}_${name}`] = String(value ?? '');
  }
  return Labels.fromRecord(record);
}
