/** Converts `tls_config` to Node's TLS options. Its files may change at any time, and are compared by content. */
import type { ConnectionOptions } from 'node:tls';
import type { TlsConfig, TlsVersion } from '../config/index.ts';
import { checkServerName, withServerTrust } from './certificates.ts';
import { readSecret } from './secret.ts';
import { trustSystemRoots } from './system_roots.ts';

const tlsVersionName: Readonly<Record<TlsVersion, 'TLSv1' | 'TLSv1.1' | 'TLSv1.2' | 'TLSv1.3'>> = {
  TLS10: 'TLSv1',
  TLS11: 'TLSv1.1',
  TLS12: 'TLSv1.2',
  TLS13: 'TLSv1.3',
};

export interface TlsOptions {
  rejectUnauthorized: boolean;
  ca?: string;
  cert?: string;
  key?: string;
  servername?: string;
  minVersion?: (typeof tlsVersionName)[TlsVersion];
  maxVersion?: (typeof tlsVersionName)[TlsVersion];
}

export const hasTlsFiles = (tls: TlsConfig): boolean =>
  tls.caFile !== '' || tls.certFile !== '' || tls.keyFile !== '';

type ClientTlsOptions = TlsOptions &
  Pick<ConnectionOptions, 'allowPartialTrustChain' | 'checkServerIdentity' | 'ciphers' | 'secureOptions'>;

/** Options for `tls.connect` and for libraries that pass them on. Rejects as `readTlsConfig` does. */
export async function tlsOptions(tls: TlsConfig): Promise<ClientTlsOptions> {
  return withGoDefaults(await readTlsConfig(tls));
}

/** Makes OpenSSL accept the servers that Go's crypto/tls accepts. */
export function withGoDefaults(options: TlsOptions): ClientTlsOptions {
  if (options.ca === undefined && options.rejectUnauthorized) trustSystemRoots();
  const { constants } = process.getBuiltinModule('node:crypto');
  // Level 1 allows RSA keys of 1024 bits. OpenSSL speaks versions before TLS 1.2 only at level 0.
  const level = options.minVersion === 'TLSv1' || options.minVersion === 'TLSv1.1' ? 0 : 1;
  return {
    ...options,
    ...(options.ca !== undefined && { ca: withServerTrust(options.ca) }),
    checkServerIdentity: checkServerName,
    // Every configured certificate is a trust anchor, an intermediate or the server's own included.
    allowPartialTrustChain: true,
    ciphers: `${constants.defaultCipherList}:@SECLEVEL=${level}`,
    // Servers without secure renegotiation (RFC 5746) are accepted. That is safe only if we never renegotiate.
    secureOptions: constants.SSL_OP_LEGACY_SERVER_CONNECT | noRenegotiation,
  };
}

/** OpenSSL's SSL_OP_NO_RENEGOTIATION. */
const noRenegotiation = 1 << 30;

/** Rejects with an Error that names the first file that can't be read. */
export async function readTlsConfig(tls: TlsConfig): Promise<TlsOptions> {
  const options: TlsOptions = { rejectUnauthorized: !tls.insecureSkipVerify };
  for (const [name, file, inline, what] of [
    ['ca', tls.caFile, tls.ca, 'CA cert'],
    ['cert', tls.certFile, tls.cert, 'specified client cert'],
    ['key', tls.keyFile, tls.key, 'specified client key'],
  ] as const) {
    if (file !== '') options[name] = await readSecret(file, what);
    else if (inline !== '') options[name] = inline;
  }
  if (tls.serverName !== '') options.servername = tls.serverName;
  if (tls.minVersion !== undefined) options.minVersion = tlsVersionName[tls.minVersion];
  if (tls.maxVersion !== undefined) options.maxVersion = tlsVersionName[tls.maxVersion];
  return options;
}
