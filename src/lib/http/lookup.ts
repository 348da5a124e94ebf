/**
 * Resolves host names over sockets. Node's own lookup blocks one of a few threads, so thirty names whose DNS server
 * does not respond would block every other target that has a host name.
 */
import type { LookupAddress } from 'node:dns';
import { lookup as platformLookup, Resolver } from 'node:dns/promises';
import { readFile } from 'node:fs/promises';
import { isIP, type LookupFunction } from 'node:net';
import { hostname } from 'node:os';
import { errorText, systemClock } from '../base/index.ts';
import { candidateNames, parseResolvConf, type ResolverConfig } from './resolv_conf.ts';
import { type SystemLookup, SystemLookups } from './system_lookups.ts';

/** Timeout and attempts per server. */
const systemTimeouts = { timeout: 2_000, tries: 2 };
/** Authoritative results: the name does not exist, or has no address of this family. */
const certainCodes: ReadonlySet<unknown> = new Set(['ENOTFOUND', 'ENODATA']);
/** The files may change while a container runs. */
const rereadMs = 1_000;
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

/**
 * Like Go and the usual getaddrinfo setup: the hosts file, then DNS with the search list. Falls back to the system
 * resolver only if that may have other sources, or when there is no resolv.conf.
 */
export function createLookup(
  files: ResolverFiles = systemFiles,
  timeouts: typeof systemTimeouts = systemTimeouts,
  system: SystemLookup = (host) => platformLookup(host, { all: true }),
): LookupFunction {
  const names = new Names(files, timeouts, system);
  return (host, options, callback) => {
    const wanted = Number(String(options.family ?? 0).replace('IPv', ''));
    names.addresses(host).then(
      (found) => {
        const [first, ...others] = found.filter(({ family }) => wanted === 0 || family === wanted);
        if (first === undefined) callback(lookupError('ENOTFOUND', host, `lookup ${host}: no such host`), []);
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
  readonly #system: SystemLookup;
  readonly #fallback: SystemLookups;
  readonly #texts = new Map<string, { readonly text: Promise<string>; readonly readMs: number }>();
  #servers: Servers | undefined;

  constructor(files: ResolverFiles, timeouts: typeof systemTimeouts, system: SystemLookup) {
    this.#system = system;
    this.#fallback = new SystemLookups(system, timeouts.timeout);
    this.#files = files;
    this.#timeouts = timeouts;
  }

  /** Empty when the name does not exist. Rejects when a server that may have it does not respond. */
  async addresses(host: string): Promise<LookupAddress[]> {
    const own = inHostsFile(await this.#textOf(this.#files.hosts), host);
    if (own.length > 0) return own;
    const text = await this.#textOf(this.#files.resolvConf);
    if (text === '') return this.#system(host);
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
    const isElsewhere = hasOtherSources(await this.#textOf(this.#files.nsswitch));
    const found = isElsewhere ? await this.#fallback.addresses(host) : [];
    if (found.length === 0 && failure !== undefined) throw lookupError('EAI_AGAIN', host, errorText(failure));
    return found;
  }

  /** Empty when the file is missing. */
  #textOf(file: string): Promise<string> {
    const readMs = systemClock.monotonicMs();
    const cached = this.#texts.get(file);
    if (cached !== undefined && readMs < cached.readMs + rereadMs) return cached.text;
    const text = readFile(file, 'utf8').catch(() => '');
    this.#texts.set(file, { text, readMs });
    return text;
  }
}

const withFamily = (address: string): LookupAddress => ({ address, family: isIP(address) });

const lookupError = (code: string, hostname: string, message: string): Error =>
  Object.assign(new Error(message), { code, hostname });

const hasOtherSources = (nsswitch: string): boolean =>
  !/^hosts:([ \t]+(files|dns))+[ \t]*$/m.test(nsswitch) || systemVariables.some((name) => process.env[name]);

function openServers(text: string, timeouts: typeof systemTimeouts): Servers {
  const config = parseResolvConf(text, hostname());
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
