/** Network addresses as Go programs take them. */
import { isIPv6 } from 'node:net';

export function splitHostPort(address: string, defaultPort?: number): { host: string; port: number } {
  if (defaultPort !== undefined && isIPv6(address)) return { host: address, port: defaultPort };
  const match = /^(?:\[([^\]]+)\]|([^:]*))(?::(\d+))?$/.exec(address);
  const port = Number(match?.[3] ?? defaultPort);
  if (match === null || !(port <= 65_535)) throw new Error(`${JSON.stringify(address)} is not host:port`);
  return { host: match[1] ?? match[2] ?? '', port };
}
