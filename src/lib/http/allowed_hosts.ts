/** The destinations that users other than the admin may make a node connect to. */
import type { LookupAddress } from 'node:dns';
import { BlockList, isIP, type LookupFunction } from 'node:net';

const familyOf = (address: string): 'ipv4' | 'ipv6' => (isIP(address) === 6 ? 'ipv6' : 'ipv4');

export function networks(texts: readonly string[]): (address: string) => boolean {
  const list = new BlockList();
  for (const text of texts) {
    const [address = '', bits] = text.split('/');
    if (bits === undefined) list.addAddress(address, familyOf(address));
    else list.addSubnet(address, Number(bits), familyOf(address));
  }
  return (address) => list.check(address, familyOf(address));
}

/** Loopback, private, link-local and reserved networks, and Azure's host. */
const isInternalV4 = networks([
  '0.0.0.0/8',
  '10.0.0.0/8',
  '100.64.0.0/10',
  '127.0.0.0/8',
  '168.63.129.16',
  '169.254.0.0/16',
  '172.16.0.0/12',
  '192.0.0.0/24',
  '192.168.0.0/16',
  '198.18.0.0/15',
  '224.0.0.0/3',
]);
const isGlobalV6 = networks(['2000::/3']);
const embedsV4 = networks(['2001::/32', '2002::/16']);

const isPublic = (address: string): boolean =>
  isIP(address) === 4 ? !isInternalV4(address) : isGlobalV6(address) && !embedsV4(address);

interface Entry {
  readonly port: number | undefined;
  readonly matches: (host: string) => boolean;
}

function parseEntry(text: string): Entry {
  const [, host = text, digits] = /^\[(.+)\](?::(\d+))?$/.exec(text) ?? /^([^:]+):(\d+)$/.exec(text) ?? [];
  const port = digits === undefined ? undefined : Number(digits);
  if (isIP(host.replace(/\/\d+$/, '')) !== 0) {
    const contains = networks([host]);
    return { port, matches: (given) => isIP(given) !== 0 && contains(given) };
  }
  if (!/^(\*|[\w-]+)(\.[\w-]+)*$/.test(host))
    throw new Error('expected a host name, *.DOMAIN, an IP address or a CIDR range, with an optional :PORT');
  const hasName = (given: string): boolean =>
    host.startsWith('*') ? given.endsWith(host.slice(1)) : given === host;
  return { port, matches: (given) => isIP(given) === 0 && hasName(given) };
}

export class AllowedHosts {
  readonly #entries: readonly Entry[];
  readonly #setting: string;

  /** `setting` names the list in errors. Throws if an entry is invalid. */
  constructor(entries: readonly string[], setting: string) {
    this.#entries = entries.map((text) => parseEntry(text.toLowerCase()));
    this.#setting = setting;
  }

  /** Undefined if the name or address is listed. */
  refusalOf(host: string, port: number): string | undefined {
    return this.#has(host, port)
      ? undefined
      : `host ${host}, port ${port}, is not allowed by ${this.#setting}`;
  }

  /**
   * Leaves only addresses that are public or listed. The socket connects to this very result, so a name cannot change
   * its address after the check.
   */
  filter(lookup: LookupFunction, port: number): LookupFunction {
    return (host, options, callback) =>
      lookup(host, { ...options, all: true }, (error, found) => {
        if (error) return callback(error, []);
        const all = found as LookupAddress[];
        const allowed = all.filter(({ address }) => isPublic(address) || this.#has(address, port));
        const [first] = allowed;
        const refusal = `${host} resolves to the internal address ${all[0]?.address}, which is not allowed by ${this.#setting}`;
        if (first === undefined) callback(new Error(refusal), []);
        else if (options.all === true) callback(null, allowed);
        else callback(null, first.address, first.family);
      });
  }

  #has(host: string, port: number): boolean {
    const name = host.toLowerCase().replace(/\.$/, '');
    return this.#entries.some((entry) => (entry.port ?? port) === port && entry.matches(name));
  }
}
