/** DNS queries and responses. */
import { isIPv4 } from 'node:net';
import { type Answer, decode, encode, RECURSION_DESIRED } from 'dns-packet';
import { errorText } from '../../base/index.ts';
import { DnsError } from './errors.ts';

export type RecordType = 'A' | 'NS' | 'MX' | 'AAAA' | 'SRV';

/** What a server may send in one datagram when it knows EDNS (RFC 6891). A larger one may be fragmented and lost. */
const datagramBytesMax = 1232;
const headerBytes = 12;
const labelBytesMax = 63;
const nameBytesMax = 255;

export const responseCodes = { success: 0, formatError: 1, nameError: 3 } as const;

/** Names are rooted, with a dot at the end, and escaped as in zone files. */
export type DnsRecord =
  | { readonly type: 'A' | 'AAAA'; readonly address: string }
  | { readonly type: 'SRV'; readonly target: string; readonly port: number }
  | { readonly type: 'MX' | 'NS'; readonly target: string }
  | { readonly type: 'CNAME' }
  | { readonly type: 'other'; readonly code: string };

export interface DnsHeader {
  readonly id: number;
  readonly isResponse: boolean;
  readonly isTruncated: boolean;
  /** The server neither knows the zone nor recurses, and has sent no records. */
  readonly isLame: boolean;
  readonly code: number;
}

/** A recursive question; `edns` invites answers beyond 512 bytes. Throws DnsError when `name` is no name. */
export function encodeQuery(id: number, name: string, type: RecordType, edns: boolean): Buffer {
  const option = { type: 'OPT', name: '.', udpPayloadSize: datagramBytesMax } as Answer;
  const query = encode({
    id,
    type: 'query',
    flags: RECURSION_DESIRED,
    questions: [{ type, name: '.' }],
    additionals: edns ? [option] : [],
  });
  // dns-packet neither validates names nor reads escapes, so the name replaces the one-byte root name.
  return Buffer.concat([query.subarray(0, headerBytes), encodeName(name), query.subarray(headerBytes + 1)]);
}

/** Labels of a name in its zone-file form, where `\.` and `\065` stand for bytes. */
function encodeName(name: string): Buffer {
  const labels: number[][] = [[]];
  const text = Buffer.from(name.endsWith('.') && !name.endsWith('\\.') ? name.slice(0, -1) : name);
  for (let at = 0; at < text.length; at++) {
    const byte = text[at] as number;
    if (byte === 0x2e) labels.push([]);
    else if (byte !== 0x5c) labels.at(-1)?.push(byte);
    else {
      const digits = /^[0-9]{3}/.exec(text.toString('latin1', at + 1, at + 4))?.[0];
      labels.at(-1)?.push(digits === undefined ? (text[at + 1] ?? byte) : Number(digits) & 0xff);
      at += digits === undefined ? 1 : 3;
    }
  }
  const bytes = name === '.' ? [] : labels.flatMap((label) => [label.length, ...label]);
  const isBad = name !== '.' && labels.some((label) => label.length === 0 || label.length > labelBytesMax);
  if (isBad || bytes.length + 1 > nameBytesMax)
    throw new DnsError(`${JSON.stringify(name)} is no domain name`);
  return Buffer.from([...bytes, 0]);
}

/** Also reads the header of a truncated response, which cannot be decoded whole. Throws DnsError. */
export function decodeHeader(message: Buffer): DnsHeader {
  if (message.length < headerBytes) throw new DnsError('the answer is shorter than its header');
  const flags = message.readUInt16BE(2);
  return {
    id: message.readUInt16BE(0),
    isResponse: (flags & 0x8000) !== 0,
    isTruncated: (flags & 0x0200) !== 0,
    isLame: (flags & 0x0480) === 0 && message.readUInt16BE(6) === 0 && message.readUInt16BE(10) === 0,
    code: flags & 0x0f,
  };
}

/** Compares the ID and the question. Some servers leave the question out when they fail. */
export function isAnswerTo(query: Buffer, message: Buffer): boolean {
  if (message.length < headerBytes) return false;
  const { isResponse, id, code, isTruncated } = decodeHeader(message);
  if (!isResponse || id !== query.readUInt16BE(0)) return false;
  if (message.readUInt16BE(4) === 0)
    return isTruncated || (code !== responseCodes.success && code !== responseCodes.nameError);
  // The name's final zero, the type and the class.
  const end = query.indexOf(0, headerBytes) + 5;
  const questionOf = (bytes: Buffer): string => bytes.toString('latin1', headerBytes, end).toLowerCase();
  return questionOf(query) === questionOf(message);
}

/** The records of the answer section. Throws DnsError. */
export function decodeAnswers(message: Buffer): DnsRecord[] {
  try {
    // Zeroes the counts of the authority and additional sections: a bad record there must not fail the lookup.
    return (decode(Buffer.from(message).fill(0, 8, headerBytes)).answers ?? []).map(recordOf);
  } catch (cause) {
    throw new DnsError(`invalid DNS response: ${errorText(cause)}`, { cause });
  }
}

function recordOf(answer: Answer): DnsRecord {
  switch (answer.type) {
    case 'A':
      if (!isIPv4(answer.data)) throw new Error('truncated A record');
      return { type: 'A', address: answer.data };
    case 'AAAA':
      return { type: 'AAAA', address: ipv6Text(answer.data) };
    case 'SRV':
      return { type: 'SRV', target: rooted(answer.data.target), port: answer.data.port };
    case 'MX':
      return { type: 'MX', target: rooted(answer.data.exchange) };
    case 'NS':
      return { type: 'NS', target: rooted(answer.data) };
    case 'CNAME':
      return { type: 'CNAME' };
    default:
      return { type: 'other', code: answer.type };
  }
}

/** RFC 5952; an IPv4-mapped address is shown as IPv4, as Go does. */
function ipv6Text(address: string): string {
  const text = new URL(`http://[${address}]`).hostname.slice(1, -1);
  const mapped = /^::ffff:(\w+):(\w+)$/.exec(text)?.slice(1);
  return mapped?.flatMap((word) => [...Buffer.from(word.padStart(4, '0'), 'hex')]).join('.') ?? text;
}

function rooted(name: string): string {
  if (name === '.') return name;
  return name
    .split('.')
    .map((label) => `${escapeLabel(Buffer.from(label))}.`)
    .join('');
}

const specials = new Set(Buffer.from('. \'@;()"\\'));

function escapeLabel(label: Buffer): string {
  let text = '';
  for (const byte of label) {
    if (specials.has(byte)) text += `\\${String.fromCharCode(byte)}`;
    else if (byte < 0x20 || byte > 0x7e) text += `\\${String(byte).padStart(3, '0')}`;
    else text += String.fromCharCode(byte);
  }
  return text;
}
