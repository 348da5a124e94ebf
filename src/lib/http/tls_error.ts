/** TLS errors worded as in Go's crypto/tls and crypto/x509. */
import { isIP } from 'node:net';

const untrusted = 'x509: certificate signed by unknown authority';
const outdated = 'x509: certificate has expired or is not yet valid';
const verifyReasons: Readonly<Record<string, string>> = {
  DEPTH_ZERO_SELF_SIGNED_CERT: untrusted,
  SELF_SIGNED_CERT_IN_CHAIN: untrusted,
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: untrusted,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: untrusted,
  CERT_HAS_EXPIRED: outdated,
  CERT_NOT_YET_VALID: outdated,
};

/** TLS alerts from the peer. Those not listed here use their OpenSSL names. */
const alertTexts: Readonly<Record<string, string>> = {
  'protocol version': 'protocol version not supported',
  'unknown ca': 'unknown certificate authority',
  'certificate expired': 'expired certificate',
  'certificate revoked': 'revoked certificate',
  'certificate unknown': 'unknown certificate',
};

interface TlsFailure extends Error {
  readonly code?: string;
  /** The name that the certificate does not have. */
  readonly host?: string;
  readonly cert?: { readonly subjectaltname?: string };
}

/** Undefined if it is not a TLS error. */
export function tlsErrorText(error: TlsFailure): string | undefined {
  const code = error.code ?? '';
  const reason = code === 'ERR_TLS_CERT_ALTNAME_INVALID' ? wrongName(error) : verifyReasons[code];
  if (reason !== undefined) return `tls: failed to verify certificate: ${reason}`;
  // A server that responds to a TLS handshake with something else is nearly always an HTTP server.
  if (code === 'ERR_SSL_WRONG_VERSION_NUMBER') return 'http: server gave HTTP response to HTTPS client';
  if (code === 'ERR_SSL_NO_PROTOCOLS_AVAILABLE')
    return 'tls: no supported versions satisfy MinVersion and MaxVersion';
  const alert = /^ERR_SSL_(?:TLSV1|TLSV13|SSLV3)_ALERT_(.+)$/
    .exec(code)?.[1]
    ?.toLowerCase()
    .replaceAll('_', ' ');
  return alert === undefined ? undefined : `remote error: tls: ${alertTexts[alert] ?? alert}`;
}

function wrongName({ host = '', cert }: TlsFailure): string {
  const names = (cert?.subjectaltname ?? '').split(', ').filter((name) => name !== '');
  const kind = isIP(host) === 0 ? 'DNS:' : 'IP Address:';
  const valid = names.filter((name) => name.startsWith(kind)).map((name) => name.slice(kind.length));
  if (valid.length > 0) return `x509: certificate is valid for ${valid.join(', ')}, not ${host}`;
  return isIP(host) === 0
    ? `x509: certificate is not valid for any names, but wanted to match ${host}`
    : `x509: cannot validate certificate for ${host} because it doesn't contain any IP SANs`;
}
