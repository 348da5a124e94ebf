/** Composes and delivers a mail with nodemailer. Loaded when the first mail is sent. */
import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { isIP } from 'node:net';
import { promisify } from 'node:util';
import MimeNode from 'nodemailer/lib/mime-node';
import SMTPConnection from 'nodemailer/lib/smtp-connection';
import {
  type AllowedHosts,
  checkServerName,
  connectTcp,
  requestErrorText,
  tlsOptions,
} from '../../../lib/http/index.ts';
import { NotifyError } from '../errors.ts';
import type { EmailConfig } from './email_config.ts';
import { headerValue, mailboxesOf } from './mailboxes.ts';
import { secretValue } from './notifier.ts';

interface Mail {
  readonly from: string;
  readonly to: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly text: string;
  readonly html: string;
  /** The recipients that an earlier attempt left out. Undefined: this is the first. */
  readonly only: readonly string[] | undefined;
}

interface Refusal {
  readonly recipient: string;
  readonly response: string;
  /** A 4xx reply, such as greylisting or a full mailbox. */
  readonly isTemporary: boolean;
}

interface Delivery {
  readonly response: string;
  /** Recipients that the server rejected while it accepted others, now or in an earlier attempt. */
  readonly refusals: readonly Refusal[];
}

const refusalsOf = (errors: readonly SMTPConnection.SMTPError[]): Refusal[] =>
  errors.map(({ recipient = '', response = '', responseCode = 0 }) => ({
    recipient,
    response,
    isTemporary: responseCode < 500,
  }));

const implicitTlsPort = 465;
const connectTimeoutMs = 10_000;
const authMethod = 'NEGOTIATED';

function parseAddresses(field: string, text: string): string[] {
  const addresses = mailboxesOf(text).map(({ address }) => address);
  if (
    addresses.length === 0 ||
    /[\r\n]\S*:/.test(text) ||
    addresses.some((address) => !address.includes('@'))
  ) {
    throw new Error(`"${field}" is not a list of mail addresses: ${JSON.stringify(text)}`);
  }
  return addresses;
}

function compose({ headers, text, html }: Mail): Promise<Buffer> {
  const root = new MimeNode('multipart/alternative');
  for (const [name, value] of Object.entries(headers)) {
    // The message's structure decides its content type. A line break would start another header.
    if (name !== 'Content-Type') root.setHeader(name, headerValue(name, value.replace(/[\r\n]+/g, ' ')));
  }
  if (text !== '' || html === '') root.createChild('text/plain; charset=utf-8').setContent(text);
  if (html !== '') root.createChild('text/html; charset=utf-8').setContent(html);
  return root.build();
}

/** Nodemailer's own login supports neither `auth_identity` nor a separate CRAM-MD5 secret. */
async function authenticate(
  config: EmailConfig,
  session: SMTPConnection.CustomAuthenticationContext,
  isPrivate: boolean,
): Promise<void> {
  const base64 = (text: string): string => Buffer.from(text).toString('base64');
  const command = async (line: string, expectedStatus: number): Promise<string> => {
    const { status, text } = await session.sendCommand(line);
    if (status !== expectedStatus) throw new Error('authentication failed');
    return text;
  };
  const { authUsername: user, authIdentity } = config;
  const password = await secretValue(config.authPassword, config.authPasswordFile, 'auth_password_file');
  const secret = await secretValue(config.authSecret, config.authSecretFile, 'auth_secret_file');
  const offered = session.authMethods;
  if (secret !== '' && offered.includes('CRAM-MD5')) {
    const challenge = Buffer.from(await command('AUTH CRAM-MD5', 334), 'base64');
    await command(base64(`${user} ${createHmac('md5', secret).update(challenge).digest('hex')}`), 235);
  } else if (password !== '' && offered.includes('PLAIN') && isPrivate) {
    await command(`AUTH PLAIN ${base64(`${authIdentity}\0${user}\0${password}`)}`, 235);
  } else if (password !== '' && offered.includes('LOGIN')) {
    await command('AUTH LOGIN', 334);
    await command(base64(user), 334);
    await command(base64(password), 235);
  } else {
    throw new Error(
      `no usable authentication mechanism among [${offered.join(', ')}]: PLAIN needs auth_password and TLS, LOGIN auth_password, CRAM-MD5 auth_secret`,
    );
  }
}

async function converse(
  smtp: SMTPConnection,
  user: string,
  envelope: SMTPConnection.Envelope,
  message: Buffer,
): Promise<Delivery> {
  await promisify(smtp.connect.bind(smtp))();
  if (user !== '' && smtp.allowsAuth) await promisify(smtp.login.bind(smtp))({ user, method: authMethod });
  const { response, rejectedErrors = [] } = await promisify(smtp.send.bind(smtp))(envelope, message);
  return { response, refusals: refusalsOf(rejectedErrors) };
}

/** Invalid addresses and unreadable TLS files are final; network and server errors are retried. */
export async function sendMail(
  config: EmailConfig,
  mail: Mail,
  signal: AbortSignal,
  allowed?: AllowedHosts,
): Promise<Delivery> {
  const [from, ...otherSenders] = parseAddresses('from', mail.from);
  if (otherSenders.length > 0) throw new Error('"from" must be exactly one address');
  const to = parseAddresses('to', mail.to).filter((address) => mail.only?.includes(address) ?? true);
  if (to.length === 0) return { response: '', refusals: [] };
  const envelope = { from, to };
  const message = await compose(mail);
  const { servername = '', ...tls } = await tlsOptions(config.tlsConfig);
  const colon = config.smarthost.lastIndexOf(':');
  const host = config.smarthost.slice(0, colon).replace(/^\[|\]$/g, '') || 'localhost';
  const port = Number(config.smarthost.slice(colon + 1));
  const isLocal = ['localhost', '127.0.0.1', '::1'].includes(host);
  const socket = connectTcp(host, port, allowed);
  const giveUp = (): void => void socket.destroy(new Error('dial tcp: i/o timeout'));
  socket.setTimeout(connectTimeoutMs, giveUp).once('connect', () => socket.setTimeout(0, giveUp));
  const smtp: SMTPConnection = new SMTPConnection({
    connection: socket,
    host,
    port,
    tls: { ...tls, checkServerIdentity: (_, peer) => checkServerName(servername || host, peer) },
    // SNI cannot carry an IP address.
    servername: isIP(servername) === 0 ? servername : '',
    name: config.hello,
    secure: config.forceImplicitTls ?? port === implicitTlsPort,
    requireTLS: config.requireTls,
    ignoreTLS: !config.requireTls,
    customAuth: { [authMethod]: (session) => authenticate(config, session, smtp.secure || isLocal) },
  });
  const failed = Promise.withResolvers<never>();
  const abort = (): void => failed.reject(signal.reason);
  signal.addEventListener('abort', abort);
  smtp.on('error', failed.reject).on('end', () => failed.reject(new Error('connection closed')));
  try {
    const delivered = once(socket, 'connect', { signal }).then(() =>
      converse(smtp, config.authUsername, envelope, message),
    );
    const delivery = await Promise.race([failed.promise, delivered]);
    smtp.quit();
    socket.unref();
    return delivery;
  } catch (cause) {
    smtp.close();
    socket.destroy();
    const { rejectedErrors } = cause as { rejectedErrors?: SMTPConnection.SMTPError[] };
    if (mail.only !== undefined && rejectedErrors)
      return { response: '', refusals: refusalsOf(rejectedErrors) };
    const reason = requestErrorText(cause);
    const { responseCode = 0 } = cause as SMTPConnection.SMTPError;
    const isUnanswered = responseCode < 400;
    const hint = reason.includes('STARTTLS') ? ' (require_tls is true)' : '';
    throw new NotifyError('other', true, `SMTP server ${config.smarthost}: ${reason}${hint}`, {
      cause,
      isUnanswered,
    });
  } finally {
    signal.removeEventListener('abort', abort);
  }
}
