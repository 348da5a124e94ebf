/**
 * Targets from DNS: the records of some names, asked for again at an interval. A name that cannot be looked up keeps the
 * targets that it last had, whatever becomes of the others
 * (prometheus.io/docs/prometheus/latest/configuration/configuration/#dns_sd_config).
 */
import { readFile } from 'node:fs/promises';
import { errorText } from '../../../lib/base/index.ts';
import {
  candidateNames,
  DnsClient,
  DnsError,
  type DnsRecord,
  parseResolvConf,
  type ResolverConfig,
} from '../../../lib/http/index.ts';
import { Labels } from '../../../lib/model/index.ts';
import type { DnsSdConfig } from '../config/basic.ts';
import { type DiscoveryDeps, runRefreshLoop } from '../refresh.ts';
import { addressLabel, type Discovery, type TargetGroup, unreadGroup } from '../target_group.ts';

const nameLabel = '__meta_dns_name';
const srvTargetLabel = '__meta_dns_srv_record_target';
const srvPortLabel = '__meta_dns_srv_record_port';
const mxTargetLabel = '__meta_dns_mx_record_target';
const nsTargetLabel = '__meta_dns_ns_record_target';

/** Names looked up at the same time; the others wait. */
const lookupsMax = 32;
/** Prometheus waits this long here, whatever resolv.conf says. */
const timeoutMsMin = 2_000;

export function createDnsDiscovery(
  config: DnsSdConfig,
  deps: DiscoveryDeps,
  configFile = '/etc/resolv.conf',
): Discovery {
  const lookups = new DnsLookups(config, deps, configFile);
  return {
    start: (publish, signal) =>
      runRefreshLoop(
        {
          mechanism: 'dns',
          intervalMs: config.refreshIntervalMs,
          refresh: (stop) => lookups.refresh(stop),
          partialFailures: () => lookups.failures,
        },
        deps,
        publish,
        signal,
      ),
  };
}

class DnsLookups {
  failures: string[] = [];
  readonly #config: DnsSdConfig;
  readonly #deps: DiscoveryDeps;
  readonly #configFile: string;
  readonly #client: DnsClient;
  /** The last certain answer for each name. */
  readonly #known = new Map<string, TargetGroup>();

  constructor(config: DnsSdConfig, deps: DiscoveryDeps, configFile: string) {
    this.#config = config;
    this.#deps = deps;
    this.#configFile = configFile;
    this.#client = new DnsClient(deps.clock, deps.random);
  }

  async refresh(signal: AbortSignal): Promise<readonly TargetGroup[]> {
    this.failures = [];
    const names = [...new Set(this.#config.names)];
    const waiting = names.values();
    const work = async (): Promise<void> => {
      for (const name of waiting) await this.#refreshName(name, signal);
    };
    await Promise.all(Array.from({ length: Math.min(lookupsMax, names.length) }, work));
    return names.map((name) => this.#known.get(name) ?? unreadGroup(name));
  }

  async #refreshName(name: string, signal: AbortSignal): Promise<void> {
    const { metrics, log } = this.#deps;
    metrics.dnsLookups.inc();
    try {
      // Read anew each time: a container's resolver may change under it.
      const config = await this.#readConfig();
      this.#known.set(
        name,
        this.#group(name, await this.#client.search(config, (used) => this.#lookUp(name, used, signal))),
      );
    } catch (error) {
      if (signal.aborted) return;
      metrics.dnsLookupFailures.inc();
      this.failures.push(`${name}: ${errorText(error)}`);
      log.error({ name, err: errorText(error) }, 'DNS lookup failed; keeping the previous targets');
    }
  }

  /** A name counts as nonexistent only if a server says so for each of its full names. */
  async #lookUp(name: string, config: ResolverConfig, signal: AbortSignal): Promise<readonly DnsRecord[]> {
    let failure: unknown;
    for (const candidate of candidateNames(name, config)) {
      signal.throwIfAborted();
      try {
        const records = await this.#client.query(candidate, this.#config.type, config, signal);
        if (records !== undefined) return records;
      } catch (error) {
        failure ??= error;
      }
    }
    if (failure === undefined) return [];
    throw new DnsError(
      `could not resolve ${JSON.stringify(name)}: all servers responded with errors to at least one search domain: ${errorText(failure)}`,
    );
  }

  async #readConfig(): Promise<ResolverConfig> {
    try {
      const config = parseResolvConf(await readFile(this.#configFile, 'utf8'));
      return { ...config, timeoutMs: Math.max(timeoutMsMin, config.timeoutMs) };
    } catch (cause) {
      throw new DnsError(`could not load resolv.conf: ${errorText(cause)}`, { cause });
    }
  }

  #group(name: string, records: readonly DnsRecord[]): TargetGroup {
    const targets = records.flatMap((record) => {
      const found = foundIn(record, this.#config.port);
      if (record.type === 'other') {
        this.#deps.log.warn({ name, code: record.code }, 'Ignoring a DNS record of an unexpected type');
      }
      return found === undefined ? [] : [Labels.fromRecord({ ...found, [nameLabel]: name })];
    });
    return { source: name, targets, labels: Labels.empty };
  }
}

function foundIn(record: DnsRecord, port: number): Record<string, string> | undefined {
  switch (record.type) {
    case 'A':
    case 'AAAA':
      return { [addressLabel]: hostPort(record.address, port) };
    case 'SRV':
      return {
        [addressLabel]: hostPort(unrooted(record.target), record.port),
        [srvTargetLabel]: record.target,
        [srvPortLabel]: String(record.port),
      };
    case 'MX':
      return { [addressLabel]: hostPort(unrooted(record.target), port), [mxTargetLabel]: record.target };
    case 'NS':
      return { [addressLabel]: hostPort(unrooted(record.target), port), [nsTargetLabel]: record.target };
    default:
      return undefined;
  }
}

const unrooted = (name: string): string => name.replace(/\.+$/, '');
const hostPort = (host: string, port: number): string =>
  host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
