/** One question to one server: by datagram, and again over a connection when the answer did not fit. */
import { randomInt } from 'node:crypto';
import { createSocket } from 'node:dgram';
import { connect, isIPv6 } from 'node:net';
import type { Clock } from '../../base/index.ts';
import { DnsError, DnsTimeoutError } from './errors.ts';
import {
  type DnsRecord,
  decodeAnswers,
  decodeHeader,
  encodeQuery,
  isAnswerTo,
  type RecordType,
  responseCodes,
} from './message.ts';
import type { DnsServer } from './resolv_conf.ts';

const idMax = 0x1_0000;

interface ExchangeDeps {
  readonly clock: Clock;
  readonly timeoutMs: number;
  readonly usesTcp: boolean;
  readonly acceptsPart: boolean;
  readonly signal: AbortSignal | undefined;
}

/** With neither field, the name does not exist. */
interface DnsAnswer {
  /** Why another server must be asked, in Go's words. */
  readonly failure?: string;
  readonly records?: readonly DnsRecord[];
}

/** Rejects when the server does not answer in time, or not in DNS. */
export async function queryServer(
  server: DnsServer,
  name: string,
  type: RecordType,
  deps: ExchangeDeps,
): Promise<DnsAnswer> {
  const ask = (over: typeof queryOverUdp, edns: boolean): Promise<Buffer> => {
    // A predictable ID would make a response easy to forge.
    const query = encodeQuery(randomInt(idMax), name, type, edns);
    return inTime(deps, (end) => over(server, query, end));
  };
  let answer = deps.usesTcp ? undefined : await ask(queryOverUdp, true);
  if (answer && decodeHeader(answer).code === responseCodes.formatError)
    answer = await ask(queryOverUdp, false);
  if (answer === undefined || decodeHeader(answer).isTruncated) answer = await ask(queryOverTcp, false);
  const { code, isLame, isTruncated } = decodeHeader(answer);
  if (code === responseCodes.nameError) return {};
  if (code !== responseCodes.success) return { failure: 'server misbehaving' };
  if (isTruncated && !deps.acceptsPart) return { failure: 'the response is truncated over TCP too' };
  return isLame ? { failure: 'lame referral' } : { records: decodeAnswers(answer) };
}

/** What an exchange calls when it is over; `close` is called in any case, once. */
interface Ending {
  readonly close: (run: () => void) => void;
  readonly done: (answer: Buffer) => void;
  readonly failed: (reason: Error) => void;
}

function inTime({ clock, signal, timeoutMs }: ExchangeDeps, run: (end: Ending) => void): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    let close = (): void => undefined;
    const finish = (settle: () => void): void => {
      timer.cancel();
      signal?.removeEventListener('abort', onAbort);
      close();
      settle();
    };
    const failed = (reason: Error): void => finish(() => reject(reason));
    const onAbort = (): void => failed(new DnsError('given up'));
    const timer = clock.after(timeoutMs, () => failed(new DnsTimeoutError()));
    signal?.addEventListener('abort', onAbort, { once: true });
    run({
      close: (closeNow) => {
        close = closeNow;
      },
      done: (answer) => finish(() => resolve(answer)),
      failed,
    });
    if (signal?.aborted) onAbort();
  });
}

function queryOverUdp({ host, port }: DnsServer, query: Buffer, { close, done, failed }: Ending): void {
  const socket = createSocket(isIPv6(host) ? 'udp6' : 'udp4');
  let isOpen = true;
  close(() => {
    if (isOpen) socket.close();
    isOpen = false;
  });
  socket.on('error', (error: NodeJS.ErrnoException) =>
    failed(
      error.code === 'ECONNREFUSED' ? new DnsError(`read udp ${host}:${port}: connection refused`) : error,
    ),
  );
  // Connected, so that only this server is heard; an answer to something else is passed over.
  socket.on('message', (message) => {
    if (isAnswerTo(query, message)) done(message);
  });
  socket.connect(port, host, (error?: Error) => {
    if (!isOpen) return;
    if (error === undefined || error === null) socket.send(query);
    else failed(error);
  });
}

function queryOverTcp({ host, port }: DnsServer, query: Buffer, { close, done, failed }: Ending): void {
  const socket = connect(port, host);
  close(() => socket.destroy());
  socket.on('error', failed);
  socket.on('close', () => failed(new DnsError('the server closed the connection')));
  const length = Buffer.alloc(2);
  length.writeUInt16BE(query.length);
  socket.write(Buffer.concat([length, query]));
  let received: Buffer = Buffer.alloc(0);
  socket.on('data', (chunk: Buffer) => {
    // At most what the length in front can say, and one chunk.
    received = Buffer.concat([received, chunk]);
    if (received.length < 2 || received.length < 2 + received.readUInt16BE(0)) return;
    const message = received.subarray(2, 2 + received.readUInt16BE(0));
    if (!isAnswerTo(query, message)) failed(new DnsError('the answer is to another question'));
    else done(message);
  });
}
