/** Parses and resolves host:port addresses, with IPv6 in brackets. */
import { lookup } from 'node:dns/promises';
import { BlockList, isIP } from 'node:net';
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os';
import { ClusterOptionError } from './errors.ts';

export interface HostPort {
  readonly host: string;
  readonly port: number;
}

/** Throws ClusterOptionError that names the option. */
export function parseHostPort(text: string, option: string): HostPort {
  const match = /^(?:\[([^\]]+)\]|([^:\s]*)):(\d{1,5})$/.exec(text);
  const port = Number(match?.[3]);
  if (match === null || port > 65_535) {
    throw new ClusterOptionError(`${option}: ${JSON.stringify(text)} is not host:port`);
  }
  return { host: match[1] ?? match[2] ?? '', port };
}

export const formatHostPort = ({ host, port }: HostPort): string =>
  host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;

const loopback = new BlockList();
loopback.addSubnet('127.0.0.0', 8);
loopback.addAddress('::1', 'ipv6');

const isLoopback = (host: string): boolean =>
  host === 'localhost' || loopback.check(host, isIP(host) === 6 ? 'ipv6' : 'ipv4');

/** `host` itself if it is a loopback address. */
export const onLoopback = (host: string): string => (isLoopback(host) ? host : '127.0.0.1');

/** All addresses of a seed; empty when its name does not resolve now. */
export async function resolveAddresses(text: string): Promise<string[]> {
  const { host, port } = parseHostPort(text, 'seed');
  if (isIP(host) !== 0) return [formatHostPort({ host, port })];
  try {
    const found = await lookup(host, { all: true });
    return found.map(({ address }) => formatHostPort({ host: address, port }));
  } catch {
    // A name that does not resolve yet is the normal case while a cluster starts; it is tried again.
    return [];
  }
}

/** The host:port that peers dial for a listener on `port`: configured, or else guessed. */
export function advertisedAddress(
  { listenAddress, advertiseAddress }: { listenAddress: string; advertiseAddress?: string | undefined },
  port: number,
): string {
  if (advertiseAddress !== undefined) {
    const given = parseHostPort(advertiseAddress, 'cluster advertise address');
    return formatHostPort({ host: given.host, port: given.port === 0 ? port : given.port });
  }
  const { host } = parseHostPort(listenAddress, 'cluster listen address');
  return formatHostPort({ host: guessAdvertiseHost(host), port });
}

/** What others may dial when the listener takes any address: the first public interface, else loopback. */
function guessAdvertiseHost(listenHost: string): string {
  if (listenHost !== '' && listenHost !== '0.0.0.0' && listenHost !== '::') return listenHost;
  const routable = ownAddresses().filter(
    ({ internal, address }) => !internal && !address.startsWith('fe80:'),
  );
  const ipv6 = listenHost === '0.0.0.0' ? undefined : routable[0];
  return (routable.find(({ family }) => family === 'IPv4') ?? ipv6)?.address ?? '127.0.0.1';
}

/** The host that binds every address of this machine, of both families where it has IPv6. */
export function wildcardHost(): string {
  return ownAddresses().some(({ family }) => family === 'IPv6') ? '[::]' : '0.0.0.0';
}

const ownAddresses = (): NetworkInterfaceInfo[] =>
  Object.values(networkInterfaces()).flatMap((addresses) => addresses ?? []);
