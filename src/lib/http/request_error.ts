/** Request errors worded as in Go's net packages, which Prometheus users know and search for. */
import { errorText } from '../base/index.ts';
import { tlsErrorText } from './tls_error.ts';

interface Failure extends Error {
  readonly code?: string;
  readonly syscall?: string;
  readonly address?: string;
  readonly port?: number;
  readonly hostname?: string;
  /** Why a name server gave no result. */
  readonly reason?: string;
  /** The bytes that the HTTP parser rejected, and how many of them it had read. */
  readonly rawPacket?: Buffer;
  readonly bytesParsed?: number;
}

const malformedShownMax = 100;
const connectReasons: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'connection refused',
  EHOSTUNREACH: 'no route to host',
  ENETUNREACH: 'network is unreachable',
  ETIMEDOUT: 'connection timed out',
  EADDRNOTAVAIL: 'cannot assign requested address',
};
const socketFileReasons: Readonly<Record<string, string>> = {
  ENOENT: 'no such file or directory',
  EACCES: 'permission denied',
};

const joined = (host: string, port: number | undefined): string =>
  `${host.includes(':') ? `[${host}]` : host}:${port ?? 0}`;

/** The error text for whatever Node.js threw. */
export function requestErrorText(cause: unknown): string {
  // When every address of a host failed, the platform's error has no text of its own.
  if (cause instanceof AggregateError && cause.errors.length > 0) return requestErrorText(cause.errors[0]);
  if (!(cause instanceof Error)) return errorText(cause);
  const { address = '', port, hostname, syscall } = cause as Failure;
  const code = String((cause as Failure).code ?? '');
  if (cause.name === 'AbortError') return 'context canceled';
  if (code.startsWith('HPE_')) return malformedText(cause as Failure);
  const reason = connectReasons[code];
  if (syscall === 'connect' && port === undefined)
    return `dial unix ${address}: connect: ${reason ?? socketFileReasons[code] ?? code}`;
  if (reason !== undefined) return `dial tcp ${joined(address, port)}: connect: ${reason}`;
  const tls = tlsErrorText(cause);
  if (tls !== undefined) return tls;
  switch (code) {
    case 'ENOTFOUND':
      return `dial tcp: lookup ${hostname ?? address}: no such host`;
    case 'EAI_AGAIN':
      return `dial tcp: lookup ${hostname ?? address}: ${(cause as Failure).reason ?? 'server misbehaving'}`;
    case 'ECONNRESET':
      return 'read tcp: read: connection reset by peer';
  }
  return cause.message;
}

/** The error for a response that is not HTTP, with the offending line. */
function malformedText({ rawPacket, bytesParsed = 0 }: Failure): string {
  const text = rawPacket?.toString('latin1') ?? '';
  const line = text
    .slice(text.lastIndexOf('\n', bytesParsed - 1) + 1)
    .split(/\r?\n/, 1)[0]
    ?.slice(0, malformedShownMax);
  return `net/http: HTTP/1.x transport connection broken: malformed HTTP response ${JSON.stringify(line)}`;
}
