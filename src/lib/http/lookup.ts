/**
 * Resolves host names over sockets. Node's own lookup blocks one of a few threads, so thirty names whose DNS server
 * does not respond would block every other target that has a host name.
 */
import { type LookupAddress, lookup as platformLookup } from 'node:dns';
import { Resolver } from 'node:dns/promises';
import { readFile } from 'node:fs/promises';
import { isIP, type LookupFunction } from 'node:net';
import { errorText } from '../base/index.ts';
import { candidateNames, parseResolvConf, type ResolverConfig } from './resolv_conf.ts';

/** Timeout and attempts per server. */
const systemTimeouts = { timeout: 2_000, tries: 2 };
/** Authoritative results: the name does not exist, or has no address of this family. */
const certainCodes: ReadonlySet<unknown> = new Set(['ENOTFOUND', 'ENODATA']);

export interface ResolverFiles {
  readonly resolvConf: string;
  readonly hosts: string;
}

const systemFiles: ResolverFiles = { resolvConf: '/etc/resolv.conf', hosts: '/etc/hosts' };

/**
 * Like Go and the usual getaddrinfo setup: the hosts file, then DNS with the search list. Falls back to the system
 * resolver for names that neither has, and when there is no resolv.conf.
 */
export function createLookup(
  files: ResolverFiles = systemFiles,
  timeouts: typeof systemTimeouts = systemTimeouts,
): LookupFunction {
  const names = new Names(files, timeouts);
  return (host, options, callback) => {
    const wanted = Number(String(options.family ?? 0).replace('IPv', ''));
    names.addresses(host).then(
      (found) => {
        const [first, ...others] = found.filter(({ family }) => wanted === 0 || family === wanted);
        if (first === undefined) platformLookup(host, options, callback);
        else if (options.all === true) callback(null, [first, ...others]);
        else callback(null, first.address, first.family);
      },
      (error: unknown) => callback(error as NodeJS.ErrnoException, []),
    );
  };
}

interface Servers {
  /** The contents of resolv.conf. */
  readonly text: string;
  readonly config: ResolverConfig;
  readonly resolver: Resolver;
}

class Names {
  readonly #files: ResolverFiles;
  readonly #timeouts: typeof systemTimeouts;
  #servers:
    | { readonly text: string; readonly config: ResolverConfig; readonly resolver: Resolver }
    | undefined;

  constructor(files: ResolverFiles, timeouts: typeof systemTimeouts) {
    this.#files = files;
    this.#timeouts = timeouts;
  }

  /** Empty when the name does not exist. Rejects when a server that may have it does not respond. */
  async addresses(host: string): Promise<LookupAddress[]> {
    const own = inHostsFile(await textOf(this.#files.hosts), host);
    if (own.length > 0) return own;
    const text = await textOf(this.#files.resolvConf);
    if (text === '') return [];
    // The files may change while a container runs.
    if (this.#servers?.text !== text) this.#servers = openServers(text, this.#timeouts);
    const { config, resolver } = this.#servers;
    let failure: unknown;
    for (const name of candidateNames(host, config)) {
      const responses = await Promise.allSettled([resolver.resolve4(name), resolver.resolve6(name)]);
      const found = responses.flatMap((response) => (response.status === 'fulfilled' ? response.value : []));
      if (found.length > 0) return found.map(withFamily);
      for (const response of responses) {
        if (response.status === 'rejected' && !certainCodes.has(response.reason.code))
          failure ??= response.reason;
      }
    }
    if (failure === undefined) return [];
    throw Object.assign(new Error(errorText(failure)), { code: 'EAI_AGAIN', hostname: host });
  }
}

const withFamily = (address: string): LookupAddress => ({ address, family: isIP(address) });

/** Empty when the file is missing. */
const textOf = (file: string): Promise<string> => readFile(file, 'utf8').catch(() => '');

function openServers(text: string, timeouts: typeof systemTimeouts): Servers {
  const config = parseResolvConf(text);
  const resolver = new Resolver(timeouts);
  if (config.servers.length > 0) resolver.setServers(config.servers);
  return { text, config, resolver };
}

function inHostsFile(text: string, host: string): LookupAddress[] {
  const name = host.toLowerCase().replace(/\.$/, '');
  return text.split('\n').flatMap((line) => {
    const [address = '', ...names] = line.replace(/#.*/, '').trim().split(/\s+/);
    const isNamed = isIP(address) !== 0 && names.some((one) => one.toLowerCase() === name);
    return isNamed ? [withFamily(address)] : [];
  });
}
