/**
 * TLS server names for gRPC. grpc-js always sends one, by default the dialled host, but SNI cannot carry an IP address
 * (RFC 6066, section 3) and Node.js 26 refuses to send one. An address therefore travels as a reserved name.
 */
const suffix = '.ip.invalid';

/** The server name to send for `host`. The certificate check must undo this with `hostOfServerName`. */
export function serverNameOf(host: string): string {
  const version = process.getBuiltinModule('node:net').isIP(host);
  return version === 0 ? host : `${host.replace(/%.*/, '').replaceAll(':', 'x')}${suffix}`;
}

export const hostOfServerName = (name: string): string =>
  name.endsWith(suffix) ? name.slice(0, -suffix.length).replaceAll('x', ':') : name;
