/** TLS handshakes, and the metrics about certificates. */
import { once } from 'node:events';
import { isIP, type Socket } from 'node:net';
import { connect, type DetailedPeerCertificate, type TLSSocket } from 'node:tls';
import type { TlsConfig } from '../../../lib/config/index.ts';
import { tlsOptions } from '../../../lib/http/index.ts';
import type { Probe } from './probe.ts';

/** The order in which Go prints a distinguished name. */
const nameAttributes = ['serialNumber', 'CN', 'OU', 'O', 'postalCode', 'street', 'L', 'ST', 'C'];
/** What the original reports for a chain that was not verified. */
const goZeroTimeSeconds = -62_135_596_800;

export async function startTls(
  probe: Probe,
  socket: Socket,
  name: string,
  config: TlsConfig,
  protocols: string[] = [],
): Promise<TLSSocket> {
  const host = (config.serverName || name).replace(/\.$/, '');
  const options = { ...(await tlsOptions(config)), socket, host, servername: isIP(host) ? '' : host };
  const secured = probe.own(connect({ ...options, ALPNProtocols: protocols }));
  await once(secured, 'secureConnect');
  return secured;
}

function nameText(name: object | undefined): string {
  const values = new Map<string, string | string[]>(Object.entries(name ?? {}));
  return nameAttributes
    .map((key) =>
      [values.get(key) ?? []]
        .flat()
        .map((value) => `${key.toUpperCase()}=${value.replace(/[,+"\\<>;]/g, '\\$&')}`)
        .join('+'),
    )
    .filter(Boolean)
    .join(',');
}

const earliestExpiry = (chain: readonly DetailedPeerCertificate[]): number =>
  Math.min(...chain.map((certificate) => Date.parse(certificate.valid_to) / 1000));

/** Reads the connection's state now, while it is open, and returns the function that exports it. */
export function inspectTls({ out }: Probe, socket: TLSSocket, config: TlsConfig) {
  const leaf = socket.getPeerCertificate(true);
  const chain: DetailedPeerCertificate[] = [];
  for (let next = leaf; next && !chain.includes(next); next = next.issuerCertificate) chain.push(next);
  const version = (socket.getProtocol() ?? '').replace('v', ' ').replace(/ 1$/, ' 1.0');
  const cipher = socket.getCipher().standardName;
  return (extras: { readonly chainExpiry?: boolean; readonly cipher?: boolean }): void => {
    out.set(
      'probe_ssl_earliest_cert_expiry',
      'Earliest expiry of a certificate, in Unix time.',
      earliestExpiry(chain),
    );
    out.set('probe_tls_version_info', 'Negotiated TLS version.', 1, { version });
    out.set('probe_ssl_last_chain_info', "The server's certificate.", 1, {
      fingerprint_sha256: leaf.fingerprint256.replaceAll(':', '').toLowerCase(),
      issuer: nameText(leaf.issuer),
      serialnumber: leaf.serialNumber.toLowerCase(),
      subject: nameText(leaf.subject),
      subjectalternative: leaf.subjectaltname?.match(/(?<=(?:^|, )DNS:)[^,]+/g)?.join(',') ?? '',
    });
    if (extras.cipher) out.set('probe_tls_cipher_info', 'Negotiated cipher suite.', 1, { cipher });
    if (!extras.chainExpiry) return;
    const expiry = config.insecureSkipVerify ? goZeroTimeSeconds : earliestExpiry(chain);
    out.set('probe_ssl_last_chain_expiry_timestamp_seconds', 'Expiry of the verified chain.', expiry);
  };
}
