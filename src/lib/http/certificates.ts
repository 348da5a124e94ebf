/** Accepts the server certificates that Go's crypto/x509 accepts, where Node.js and OpenSSL are stricter. */
import type { PeerCertificate } from 'node:tls';

export const pemCertificate: RegExp = /-----BEGIN CERTIFICATE-----([^-]+)-----END CERTIFICATE-----/g;

/** What Go lets a wildcard match. The group is the domain. */
const twoLabels = /^\w[\w-]*\.(\w[\w-]*)\.?$/;

/** For `checkServerIdentity`. Node.js refuses a wildcard directly below a top-level domain, such as `*.internal`. */
export function checkServerName(host: string, certificate: PeerCertificate): Error | undefined {
  const mismatch = process.getBuiltinModule('node:tls').checkServerIdentity(host, certificate);
  const domain = mismatch && twoLabels.exec(host)?.[1];
  if (domain === undefined) return mismatch;
  // Node.js escapes commas within a name, so one name cannot pass for two.
  const names = (certificate.subjectaltname ?? '').toLowerCase().split(', ');
  return names.includes(`dns:*.${domain.toLowerCase()}`) ? undefined : mismatch;
}

const subjectAltNameOid = Buffer.from('0603551d11', 'hex');
const serverUsages: readonly string[] = ['1.3.6.1.5.5.7.3.1', '2.5.29.37.0'];
/** OpenSSL's trust settings, which follow a certificate's DER: a sequence of trusted usages, with only serverAuth. */
const trustedForServers = Buffer.from('300c300a06082b06010505070301', 'hex');

/**
 * Marks the certificates of a CA file that may be a server's own as trusted for that use. OpenSSL then ignores their
 * key usage, as Go does, and still checks everything else.
 */
export function withServerTrust(pems: string): string {
  return pems.replace(pemCertificate, (pem, base64: string) => {
    const der = Buffer.from(base64, 'base64');
    if (!mayServe(der)) return pem;
    const lines = Buffer.concat([der, trustedForServers])
      .toString('base64')
      .replace(/.{1,64}/g, '$&\n');
    return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----`;
  });
}

function mayServe(der: Buffer): boolean {
  // Spares parsing a whole bundle of roots, which have no server names.
  if (!der.includes(subjectAltNameOid)) return false;
  try {
    // Despite its name, this is the extended key usage, which Go does check.
    const { keyUsage } = new (process.getBuiltinModule('node:crypto').X509Certificate)(der);
    return keyUsage === undefined || keyUsage.some((usage) => serverUsages.includes(usage));
  } catch {
    // OpenSSL deals with a damaged certificate.
    return false;
  }
}
