/** /etc/resolv.conf (resolv.conf(5)). As in Go, whatever is not understood is skipped. */
import { isIP } from 'node:net';

export interface DnsServer {
  readonly host: string;
  readonly port: number;
}

export interface ResolverConfig {
  /** Not empty. */
  readonly servers: readonly DnsServer[];
  /** Suffixes that are tried for names with few dots. */
  readonly search: readonly string[];
  /** A name with at least this many dots is tried as it is before the search list. */
  readonly dotsMin: number;
  /** The timeout of one query to one server. */
  readonly timeoutMs: number;
  /** Rounds over all servers. */
  readonly attempts: number;
  readonly rotates: boolean;
  readonly usesTcp: boolean;
  /** The AAAA query waits for the A query. */
  readonly isSequential: boolean;
}

/** Servers, search domains and attempts beyond this are not used. */
const entriesMax = 32;
const dotsMax = 15;
const timeoutSecondsMax = 300;
const nameLengthMax = 254;

/** Without a search list, the domain of `ownName` is searched. */
export function parseResolvConf(text: string, ownName = ''): ResolverConfig {
  const lines = text.split('\n').map((line) =>
    line
      .replace(/[#;].*/, '')
      .trim()
      .split(/\s+/),
  );
  const valuesOf = (keyword: string): string[][] =>
    lines.filter(([first]) => first === keyword).map((words) => words.slice(1));
  const servers = valuesOf('nameserver').flatMap(([address = '']) => serverAt(address));
  const [keyword, ...domains] =
    lines.findLast(([first, value]) => first === 'search' || (first === 'domain' && value)) ?? [];
  const search = domains.slice(0, keyword === 'domain' ? 1 : entriesMax);
  const options = valuesOf('options').flat();
  const has = (...names: string[]): boolean => names.some((name) => options.includes(name));
  const number = (name: string, usual: number, min: number, max: number): number => {
    const value = options.findLast((option) => option.startsWith(`${name}:`))?.slice(name.length + 1);
    return value === undefined ? usual : Math.min(max, Math.max(min, Number.parseInt(value, 10) || 0));
  };
  return {
    servers: servers.length > 0 ? servers.slice(0, entriesMax) : ['127.0.0.1', '::1'].flatMap(serverAt),
    search: search.length > 0 ? search : (/\.(.+)/.exec(ownName)?.slice(1) ?? []),
    dotsMin: number('ndots', 1, 0, dotsMax),
    timeoutMs: 1000 * number('timeout', 5, 1, timeoutSecondsMax),
    attempts: number('attempts', 2, 1, entriesMax),
    rotates: has('rotate'),
    usesTcp: has('use-vc', 'usevc', 'tcp'),
    isSequential: has('single-request', 'single-request-reopen'),
  };
}

/** Unlike in Go, an address may have a port. */
function serverAt(address: string): DnsServer[] {
  const [, host = address, digits = '53'] =
    /^\[(.+)\](?::(\d+))?$/.exec(address) ?? /^([^:]+):(\d+)$/.exec(address) ?? [];
  const port = Number(digits);
  return isIP(host) !== 0 && port > 0 && port <= 0xffff ? [{ host, port }] : [];
}

/** The full names to try, in this order, each with a dot at the end. */
export function candidateNames(name: string, { search, dotsMin }: ResolverConfig): string[] {
  if (name.endsWith('.')) return [name];
  const asItIs = `${name}.`;
  const found = search.map((domain) => rooted(asItIs + domain)).filter(isDomainName);
  return name.split('.').length > dotsMin ? [asItIs, ...found] : [...found, asItIs];
}

/** `name` must end with a dot. */
export const isDomainName = (name: string): boolean =>
  name.length <= nameLengthMax && /^([^.]{1,63}\.)+$/.test(name);

const rooted = (name: string): string => (name.endsWith('.') ? name : `${name}.`);
