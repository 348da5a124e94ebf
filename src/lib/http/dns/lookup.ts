/**
 * Resolves host names over sockets, as Go does. Node's own lookup blocks one of a few threads, so thirty names whose DNS server
 * does not respond would block every other target that has a host name.
 */
import type { LookupAddress } from 'node:dns';
import { lookup as platformLookup } from 'node:dns/promises';
import { isIP, type LookupFunction } from 'node:net';
import { hostname } from 'node:os';
import { errorText, systemClock, systemRandom, within } from '../../base/index.ts';
import { DnsClient } from './client.ts';
import { LateResults } from './late_results.ts';
import { candidateNames, isDomainName, parseResolvConf, type ResolverConfig } from './resolv_conf.ts';
import { type HostSource, hostKey, parsedFile, parseHosts, parseNsswitch } from './system_files.ts';
import { type SystemLookup, SystemLookups } from './system_lookups.ts';

const systemWaitMs = 2_000;
/** Some firewalls drop AAAA queries, so a name that has IPv4 addresses waits no longer for others. */
const ipv6WaitMs = 2_000;
/** Settings that only the system resolver follows. */
const systemVariables = ['LOCALDOMAIN', 'RES_OPTIONS', 'HOSTALIASES'];

export interface ResolverFiles {
  readonly resolvConf: string;
  readonly hosts: string;
  readonly nsswitch: string;
}

const systemFiles: ResolverFiles = {
  resolvConf: '/etc/resolv.conf',
  hosts: '/etc/hosts',
  nsswitch: '/etc/nsswitch.conf',
};

/** `isAbandoned` tells whether the caller has stopped waiting. */
export type Lookup = (...words: [...Parameters<LookupFunction>, isAbandoned?: () => boolean]) => void;

/** Falls back to the system resolver only if that may have other sources, or when there is no resolv.conf. */
export function createLookup(
  files: ResolverFiles = systemFiles,
  system: SystemLookup = (host) => platformLookup(host, { all: true }),
): Lookup {
  const names = new Names(files, system);
  const late = new LateResults(systemClock);
  return (host, options, callback, isAbandoned = () => false) => {
    const wanted = Number(String(options.family ?? 0).replace('IPv', ''));
    late.resolve(host, names.addresses(host), isAbandoned).then(
      (found) => {
        const [first, ...others] = found.filter(({ family }) => wanted === 0 || family === wanted);
        if (first === undefined) callback(lookupError('ENOTFOUND', host, 'no such host'), []);
        else if (options.all === true) callback(null, [first, ...others]);
        else callback(null, first.address, first.family);
      },
      (error: unknown) => callback(error as NodeJS.ErrnoException, []),
    );
  };
}

class Names {
  readonly #client = new DnsClient(systemClock, systemRandom(), { acceptsPart: true });
  readonly #system: SystemLookup;
  readonly #fallback: SystemLookups;
  readonly #sources: () => Promise<readonly HostSource[]>;
  readonly #hosts: () => ReturnType<typeof parseHosts>;
  readonly #config: () => Promise<ResolverConfig | undefined>;
  /** Concurrent lookups of a name share their queries. */
  readonly #running = new Map<string, Promise<LookupAddress[]>>();

  constructor(files: ResolverFiles, system: SystemLookup) {
    this.#system = system;
    this.#fallback = new SystemLookups(system, systemWaitMs);
    this.#sources = parsedFile(files.nsswitch, systemClock, parseNsswitch);
    this.#hosts = parsedFile(files.hosts, systemClock, (text) => parseHosts(text, systemClock));
    this.#config = parsedFile(files.resolvConf, systemClock, (text) =>
      text === '' ? undefined : parseResolvConf(text, hostname()),
    );
  }

  /** Empty when the name does not exist. Rejects when a server that may have it fails. */
  addresses(host: string): Promise<LookupAddress[]> {
    const running = this.#running.get(host) ?? this.#search(host).finally(() => this.#running.delete(host));
    this.#running.set(host, running);
    return running;
  }

  async #search(host: string): Promise<LookupAddress[]> {
    const sources = new Set(await this.#sources());
    if (systemVariables.some((name) => process.env[name])) sources.add('system');
    let failure: unknown;
    for (const source of sources) {
      try {
        const found = await this.#inSource(source, host);
        if (found.length > 0) return found;
      } catch (error) {
        failure = error;
      }
    }
    if (failure !== undefined) throw failure;
    return [];
  }

  async #inSource(source: HostSource, host: string): Promise<LookupAddress[]> {
    if (source === 'files') return (await this.#hosts()).get(hostKey(host))?.map(withFamily) ?? [];
    if (source === 'system') return this.#fallback.addresses(host);
    const config = await this.#config();
    if (config === undefined) return this.#system(host);
    return this.#client.search(config, (used) => this.#inDomains(host, used));
  }

  async #inDomains(host: string, config: ResolverConfig): Promise<LookupAddress[]> {
    const failures: unknown[] = [];
    for (const name of candidateNames(host, config)) {
      // RFC 7686 keeps onion names out of DNS.
      if (!isDomainName(name) || /\.onion\.$/i.test(name)) continue;
      const found = await this.#inDns(name, config, failures);
      if (found.length > 0) return found.map(withFamily);
    }
    if (failures.length > 0) throw lookupError('EAI_AGAIN', host, errorText(failures[0]));
    return [];
  }

  async #inDns(name: string, config: ResolverConfig, failures: unknown[]): Promise<string[]> {
    const query = async (type: 'A' | 'AAAA'): Promise<string[]> => {
      const records = await this.#client
        .query(name, type, config)
        .catch((error) => void failures.push(error));
      return records?.flatMap((record) => (record.type === type ? record.address : [])) ?? [];
    };
    const ipv4 = query('A');
    const ipv6 = config.isSequential ? ipv4.then(() => query('AAAA')) : query('AAAA');
    const found = await ipv4;
    return found.length === 0 ? ipv6 : found.concat((await within(systemClock, ipv6WaitMs, ipv6)) ?? []);
  }
}

const withFamily = (address: string): LookupAddress => ({ address, family: isIP(address) });

const lookupError = (code: string, hostname: string, reason: string): Error =>
  Object.assign(new Error(`lookup ${hostname}: ${reason}`), { code, hostname, reason });
