/** Email: expands the headers and bodies; smtp.ts composes and delivers the message. */

import { type Decoder, decode, type Report, type TlsConfig, tlsConfig } from '../../../lib/config/index.ts';
import { hostPort, named, type Pending } from '../config_common.ts';
import type { AlertmanagerGlobalConfig } from '../config_types.ts';
import { NotifyError } from '../errors.ts';
import { pendingRecipients, setPendingRecipients } from '../partial_delivery.ts';
import type { EmailConfig } from './email_config.ts';
import type { Notification } from './notification.ts';
import type { Notifier } from './notifier.ts';

const { field, string, secret, bool, optional, map } = decode;

type OwnEmail = Omit<EmailConfig, 'requireTls' | 'tlsConfig'> & {
  readonly requireTls: boolean | undefined;
  readonly tlsConfig: TlsConfig | undefined;
};

const threading = decode.object<EmailConfig['threading']>({
  enabled: field('enabled', bool),
  threadByDate: field('thread_by_date', string),
});

const emailConfig: Decoder<Pending<EmailConfig>> = decode.section<OwnEmail, Pending<EmailConfig>>(
  {
    sendResolved: field('send_resolved', bool),
    to: field('to', string),
    from: field('from', string),
    hello: field('hello', string),
    smarthost: field('smarthost', hostPort),
    authUsername: field('auth_username', string),
    authPassword: field('auth_password', secret),
    authPasswordFile: field('auth_password_file', string),
    authSecret: field('auth_secret', secret),
    authSecretFile: field('auth_secret_file', string),
    authIdentity: field('auth_identity', string),
    headers: field('headers', map(string)),
    html: field('html', string, '{{ template "email.default.html" . }}'),
    text: field('text', string),
    requireTls: field('require_tls', optional(bool)),
    tlsConfig: field('tls_config', optional(tlsConfig)),
    forceImplicitTls: field('force_implicit_tls', optional(bool)),
    threading: field('threading', threading, threading.initial()),
  },
  (raw, report) => {
    const own = { ...raw, headers: canonicalHeaders(raw.headers, report) };
    if (own.to === '') report('missing to address in email config', 'to');
    if (own.threading.enabled) checkThreading(own, report);
    return { resolve: (global) => inheritEmail(own, global, report) };
  },
);

function canonicalHeaders(
  headers: Readonly<Record<string, string>>,
  report: Report,
): Readonly<Record<string, string>> {
  const canonical: Record<string, string> = {};
  for (const [name, value] of Object.entries(headers)) {
    const normalized = name.toLowerCase().replace(/(^|-)[a-z]/g, (start) => start.toUpperCase());
    if (Object.hasOwn(canonical, normalized)) {
      report(`duplicate header "${normalized}" in email config`, 'headers');
    }
    canonical[normalized] = value;
  }
  return canonical;
}

function checkThreading(own: OwnEmail, report: Report): void {
  for (const name of ['References', 'In-Reply-To']) {
    if (Object.hasOwn(own.headers, name)) {
      report(`conflicting configuration: threading.enabled conflicts with custom ${name} header`, 'headers');
    }
  }
  if (!['none', 'daily'].includes(own.threading.threadByDate)) {
    report("threading.thread_by_date must be either 'none' or 'daily'", 'threading');
  }
}

function inheritEmail(own: OwnEmail, global: AlertmanagerGlobalConfig, report: Report): EmailConfig {
  const smarthost = own.smarthost || global.smtpSmarthost;
  const from = own.from || global.smtpFrom;
  if (smarthost === '') report('no global SMTP smarthost set', 'smarthost');
  else if (from === '') report('no global SMTP from set', 'from');
  const noOwnPassword = own.authPassword === '' && own.authPasswordFile === '';
  return {
    ...own,
    smarthost,
    from,
    hello: own.hello || global.smtpHello,
    authUsername: own.authUsername || global.smtpAuthUsername,
    authPassword: noOwnPassword ? global.smtpAuthPassword : own.authPassword,
    authPasswordFile: noOwnPassword ? global.smtpAuthPasswordFile : own.authPasswordFile,
    authSecret: own.authSecret || global.smtpAuthSecret,
    authSecretFile: own.authSecretFile || global.smtpAuthSecretFile,
    authIdentity: own.authIdentity || global.smtpAuthIdentity,
    requireTls: own.requireTls ?? global.smtpRequireTls,
    tlsConfig: own.tlsConfig ?? global.smtpTlsConfig,
    forceImplicitTls: own.forceImplicitTls ?? global.smtpForceImplicitTls,
  };
}

/** Every mail of a group replies to the same imaginary message, so that mail clients show one thread. */
function threadHeaders({ threading }: EmailConfig, notification: Notification): Record<string, string> {
  if (!threading.enabled) return {};
  const now = new Date(notification.clock.nowMs());
  const localDate = new Date(now.getTime() - now.getTimezoneOffset() * 60_000).toISOString().slice(0, 10);
  const root = `<alert-${notification.groupHash.slice(0, 16)}-${threading.threadByDate === 'none' ? '' : localDate}@alertmanager>`;
  return { References: root, 'In-Reply-To': root };
}

export const email: Notifier<EmailConfig> = {
  decoder: () => emailConfig,
  async send(config, notification) {
    const { from, to } = config;
    const { Subject, ...headers } = {
      Subject: named('email.default.subject'),
      From: from,
      To: to,
      ...config.headers,
    };
    const mail = {
      from: await notification.address(from),
      to: await notification.address(to),
      text: await notification.text(config.text),
      html: await notification.html(config.html),
      headers: {
        Subject: await notification.title(Subject),
        ...(await notification.texts(headers)),
        ...threadHeaders(config, notification),
      },
      only: pendingRecipients(notification),
    };
    const { sendMail } = await import('./smtp.ts');
    const { response, refusals } = await sendMail(
      config,
      mail,
      notification.signal,
      notification.allowedHosts,
    );
    const lines = (list: typeof refusals): string[] =>
      list.map((each) => `${each.recipient}: ${each.response}`);
    const temporary = refusals.filter(({ isTemporary }) => isTemporary);
    const permanent = lines(refusals.filter(({ isTemporary }) => !isTemporary));
    for (const err of permanent)
      notification.warn('The SMTP server rejected a recipient; the other recipients got the mail', { err });
    notification.onResponse([response, ...permanent].join('\n'));
    setPendingRecipients(
      notification.receiverData,
      temporary.map(({ recipient }) => recipient),
    );
    if (temporary.length > 0)
      throw new NotifyError(
        'other',
        true,
        `SMTP server ${config.smarthost} deferred ${lines(temporary).join('; ')}`,
      );
  },
};
