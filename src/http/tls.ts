/** `tls_config` as the platform's TLS wants it. Its files may change at any time; what they hold is compared by content. */
import type { TlsConfig, TlsVersion } from '../config/index.ts';
import { readSecret } from './secret.ts';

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

/** Rejects with an Error that names the first file that can't be read. */
export async function tlsOptions(tls: TlsConfig): Promise<TlsOptions> {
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
