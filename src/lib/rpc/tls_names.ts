/** Lets mutual TLS work with certificates that carry only DNS names, although nodes often dial each other by IP address. */
import { X509Certificate } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { checkServerIdentity, type PeerCertificate } from 'node:tls';
import { hostOfServerName } from '../base/index.ts';
import { parseHostPort, resolveAddresses } from './address.ts';
import type { ClusterTlsFiles } from './tls_files.ts';

/** A peer that is dialled by IP address may present a certificate for that address or for the host name of a seed. */
export function peerNameCheck({ seeds = [] }: ClusterTlsFiles): typeof checkServerIdentity {
  const seedNames = seeds.map((seed) => parseHostPort(seed, 'seed').host).filter((host) => isIP(host) === 0);
  return (serverName: string, certificate: PeerCertificate) => {
    const host = hostOfServerName(serverName);
    const mismatch = checkServerIdentity(host, certificate);
    if (mismatch === undefined || isIP(host) === 0) return mismatch;
    return seedNames.some((name) => checkServerIdentity(name, certificate) === undefined)
      ? undefined
      : mismatch;
  };
}

/**
 * When the node's own certificate does not cover the IP address in `address`, returns a name from the certificate that
 * resolves to that address instead. Names with several addresses of that family may stand for other nodes, and are skipped.
 */
export async function addressInCertificate(address: string, files: ClusterTlsFiles): Promise<string> {
  const { host, port } = parseHostPort(address, 'cluster advertise address');
  if (isIP(host) === 0 || files.serverName !== undefined) return address;
  const certificate = new X509Certificate(await readFile(files.certFile));
  if (certificate.checkIP(host) !== undefined) return address;
  for (const [, name] of (certificate.subjectAltName ?? '').matchAll(/DNS:([\w.-]+)(?:,|$)/g)) {
    // A sole seed may be a service name that will resolve to more nodes later. Peers accept that name at any address.
    if (files.seeds?.join() === `${name}:${port}`) continue;
    const resolved = await resolveAddresses(`${name}:${port}`);
    const sameFamily = resolved.filter((other) => other.startsWith('[') === address.startsWith('['));
    if (sameFamily.length > 0 && sameFamily.every((other) => other === address)) return `${name}:${port}`;
  }
  return address;
}
