import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { type TestContext, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { createServer as createTlsServer } from 'node:tls';
import { firstIdentity } from '../../../lib/http/testing/identities.ts';
import { testReceiver } from '../testing/receiver.ts';

/**
 * Starts an SMTP server with scripted replies, keyed by the start of a line, and a receiver that sends to it.
 * A list has the replies to successive lines.
 */
async function mailSetup(
  context: TestContext,
  settings: string,
  replies: Record<string, string | string[]> = {},
) {
  const lines: string[] = [];
  const script = Object.entries<string | string[]>({ DATA: '354 go on', STARTTLS: '502 no', ...replies });
  const serve = (socket: Socket): void => {
    let isInData = false;
    context.after(() => socket.destroy());
    socket.write('220 ready\r\n');
    createInterface({ input: socket, crlfDelay: Number.POSITIVE_INFINITY })
      .on('error', () => socket.destroy())
      .on('line', (line) => {
        lines.push(line);
        if (isInData && line !== '.') return;
        isInData = line === 'DATA';
        const scripted = script.find(([start]) => line.startsWith(start))?.[1];
        const reply = (Array.isArray(scripted) ? scripted.shift() : scripted) ?? '250 ok';
        if (reply !== '') socket.write(`${reply}\r\n`);
      });
  };
  const server = settings.includes('force_implicit_tls')
    ? createTlsServer(firstIdentity, serve)
    : createServer(serve);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  context.after(() => server.close());
  const smarthost = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const to = `'a@example.test{{ .CommonLabels.to }}'`;
  return {
    lines,
    ...testReceiver(
      context,
      `email_configs: [{smarthost: '${smarthost}', from: 'f@example.test{{ .CommonLabels.from }}', to: ${to}, ${settings}}]`,
    ),
  };
}

const implicitTls = (serverName: string): string =>
  `force_implicit_tls: true, tls_config: {ca: ${JSON.stringify(firstIdentity.cert)}, server_name: ${serverName}}`;

test('server_name may be an IP address', async (context) => {
  const { notify } = await mailSetup(context, implicitTls('127.0.0.1'));
  assert.equal(await notify('email'), undefined);
});

const logins = {
  PLAIN: { [`AUTH PLAIN ${btoa('id\0tim\0pass')}`]: '235 ok' },
  LOGIN: { 'AUTH LOGIN': '334 user', [btoa('tim')]: '334 password', [btoa('pass')]: '235 ok' },
  // The example of RFC 2195.
  'CRAM-MD5': {
    'AUTH CRAM-MD5': `334 ${btoa('<1896.697170952@postoffice.reston.mci.net>')}`,
    [btoa('tim b913a602c7eda7a495b4e6e7334d3890')]: '235 ok',
  },
};

for (const [mechanism, replies] of Object.entries(logins)) {
  test(`logs in with ${mechanism} over implicit TLS`, async (context) => {
    const credentials =
      'auth_username: tim, auth_identity: id, auth_password: pass, auth_secret: tanstaaftanstaaf';
    const settings = `force_implicit_tls: true, tls_config: {ca: ${JSON.stringify(firstIdentity.cert)}}, ${credentials}`;
    const { notify, lines } = await mailSetup(context, settings, {
      EHLO: `250-hello\r\n250 AUTH ${mechanism}`,
      ...replies,
    });
    assert.equal(await notify('email'), undefined);
    assert.deepEqual(lines.slice(1, lines.indexOf('MAIL FROM:<f@example.test>')), Object.keys(replies));
  });
}

test('label values cannot add headers, recipients or markup', async (context) => {
  const { notify, lines } = await mailSetup(context, 'require_tls: false');
  assert.equal(await notify('email', { note: '<script>\r\nBcc: b@example.test\r\n.\r\nRSET' }), undefined);
  const bodyAt = lines.indexOf('');
  assert.deepEqual(
    lines.slice(0, bodyAt).filter((line) => /^(RCPT|Bcc)/.test(line)),
    ['RCPT TO:<a@example.test>'],
  );
  assert.equal(lines.filter((line) => line === '.').length, 1);
  assert.doesNotMatch(lines.slice(bodyAt).join(''), /<script/);
  assert.match(
    (await notify('email', { to: '\r\nBcc: b@example.test' }))?.message ?? '',
    /"to" is not a list/,
  );
});

for (const [written, recipients, header] of [
  [', "b@example.test"', ['a', 'b'], 'a@example.test, b@example.test'],
  [' <b@example.test>', ['b'], '"a@example.test" <b@example.test>'],
  [' Ops', ['a'], 'Ops <a@example.test>'],
  [' (Ops', ['a'], 'Ops <a@example.test>'],
  [', Ops <b@example.test> team', ['a', 'b'], 'a@example.test, Ops team <b@example.test>'],
] as const) {
  test(`the mail goes out although "a@example.test${written}" is malformed`, async (context) => {
    const { notify, lines } = await mailSetup(context, 'require_tls: false');
    assert.equal(await notify('email', { to: written }), undefined);
    assert.deepEqual(
      lines.filter((line) => /^(RCPT|To:)/.test(line)),
      [...recipients.map((name) => `RCPT TO:<${name}@example.test>`), `To: ${header}`],
    );
  });
}

test('a malformed sender and a malformed header are repaired too', async (context) => {
  const settings = `require_tls: false, headers: {reply-to: '"ops@example.test"'}`;
  const { notify, lines } = await mailSetup(context, settings);
  assert.equal(await notify('email', { from: ' <noreply@example.test>' }), undefined);
  assert.deepEqual(lines.filter((line) => /^(MAIL|From:|Reply-To:)/.test(line)).sort(), [
    'From: "f@example.test" <noreply@example.test>',
    'MAIL FROM:<noreply@example.test>',
    'Reply-To: ops@example.test',
  ]);
});

test('a rejected recipient does not keep the mail from the others', async (context) => {
  const { notify, lines } = await mailSetup(context, 'require_tls: false', { 'RCPT TO:<b': '550 unknown' });
  assert.equal(await notify('email', { to: ', b@example.test' }), undefined);
  assert.equal(lines.filter((line) => line === 'DATA').length, 1);
});

test('a recipient that the server defers is retried alone, until it is accepted or rejected', async (context) => {
  const { notify, lines, retried } = await mailSetup(context, 'require_tls: false', {
    'RCPT TO:<b': ['451 greylisted', '452 later'],
    'RCPT TO:<c': ['451 greylisted', '550 unknown'],
  });
  assert.equal(await notify('email', { to: ', b@example.test, c@example.test' }), undefined);
  assert.deepEqual(
    lines.flatMap((line) => /^(?:RCPT TO:<(.)|(DATA))/.exec(line)?.slice(1).join('') ?? []),
    ['a', 'b', 'c', 'DATA', 'b', 'c', 'b', 'DATA'],
  );
  assert.match(retried[0] ?? '', /deferred b@example.test: 451 greylisted/);
});

for (const [title, settings, replies, error] of [
  ['offers no STARTTLS', '', {}, /require_tls/],
  ['has an untrusted certificate', 'force_implicit_tls: true', {}, /certificate/],
  ['has a certificate for another address', implicitTls('127.0.0.9'), {}, /127\.0\.0\.9/],
  ['hangs', 'require_tls: false', { MAIL: '' }, /context canceled/],
] as const) {
  test(`nothing is sent to a server that ${title}`, async (context) => {
    const { notify, lines, retried } = await mailSetup(context, settings, replies);
    const stop = new AbortController();
    const failure = notify('email', {}, stop.signal);
    while (retried.length === 0 && !lines.some((line) => line.startsWith('MAIL'))) await setImmediate();
    stop.abort();
    assert.match((await failure)?.message ?? '', error);
    assert.ok(!lines.includes('DATA'));
  });
}
