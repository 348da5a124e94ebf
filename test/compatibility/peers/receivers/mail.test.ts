import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseEnv } from 'node:util';
import { endProcess } from '../../../../src/lib/base/testing/peer.ts';
import { freePorts } from '../../../../src/lib/base/testing/ports.ts';
import { until } from '../../../../src/lib/base/testing/until.ts';
import { type Cleanup, testDirectory } from '../../../harness/nodes.ts';
import { servicesUp, skipWithoutServices as skip } from '../services.ts';
import { startSide } from './pair.ts';

/** Mailpit requires STARTTLS and a login. Its API listens on the port after the SMTP port. */
async function startMailServer(context: Cleanup): Promise<{ api: string; global: object }> {
  for (let attempt = 0; attempt < 5; attempt++) {
    const [port = 0] = await freePorts(2);
    const directory = testDirectory(context);
    const child = spawn(servicesUp, ['run', 'mail', directory, String(port)], { stdio: 'ignore' });
    context.after(() => endProcess(child, 'SIGTERM'));
    await until(
      'the mail server is ready',
      async () => existsSync(join(directory, 'ready')) || child.exitCode !== null || undefined,
    );
    if (child.exitCode !== null) continue;
    const env = parseEnv(readFileSync(join(directory, 'env'), 'utf8'));
    const global = {
      smtp_smarthost: `127.0.0.1:${port}`,
      smtp_from: 'Alerts <alerts@example.test>',
      smtp_auth_username: env['SMTP_USER'],
      smtp_auth_password: env['SMTP_PASSWORD'],
      smtp_tls_config: { ca_file: join(directory, 'ca.crt') },
    };
    return { api: `http://127.0.0.1:${port + 1}/api/v1`, global };
  }
  throw new Error('the mail server did not start');
}

const custom = {
  to: 'Ops <ops@example.test>, {{ .CommonLabels.team }}@example.test',
  headers: { subject: 'Custom {{ .CommonLabels.note }}', 'reply-to': 'reply@example.test' },
  text: '.\n{{ .CommonLabels.note }}',
  html: '<p>{{ .CommonLabels.note }}</p>',
  threading: { enabled: true, thread_by_date: 'none' },
};

async function mailsOf(context: Cleanup, kind: 'real' | 'ours') {
  const { api, global } = await startMailServer(context);
  const config = {
    global,
    route: { receiver: 'mail', group_wait: '0s' },
    receivers: [{ name: 'mail', email_configs: [custom, { to: 'ops@example.test' }] }],
  };
  const side = await startSide(context, kind, () => ({ 'alertmanager.yml': JSON.stringify(config) }));
  await side.api('alerts', [{ labels: { alertname: 'DiskFull', team: 'db', note: '<b>größer</b> & 🔥' } }]);
  const read = async <T>(path: string): Promise<T> => (await (await fetch(`${api}/${path}`)).json()) as T;
  const listed = await until(`two mails from ${kind}`, async () => {
    const { messages } = await read<{ messages: { ID: string; Subject: string }[] }>('messages');
    return messages.length === 2 ? messages.sort((a, b) => (a.Subject < b.Subject ? -1 : 1)) : undefined;
  });
  return Promise.all(
    listed.map(async ({ ID }) => {
      const { From, To, Bcc, ReplyTo, ReturnPath, Subject, Text, HTML } = await read<Record<string, unknown>>(
        `message/${ID}`,
      );
      const { References, 'In-Reply-To': inReplyTo } = await read<Record<string, unknown>>(
        `message/${ID}/headers`,
      );
      return {
        headers: { From, To, Bcc, ReplyTo, ReturnPath, Subject, References, inReplyTo },
        text: Text,
        html: String(HTML),
      };
    }),
  );
}

test("mail reaches a real SMTP server and equals Alertmanager's, except for the default HTML", {
  skip,
}, async (context) => {
  const [realCustom, realDefault] = await mailsOf(context, 'real');
  const [ourCustom, ourDefault] = await mailsOf(context, 'ours');
  assert.deepEqual(ourCustom, realCustom);
  assert.deepEqual(ourDefault?.headers, realDefault?.headers);
  assert.match(ourDefault?.html ?? '', /<td>&lt;b&gt;größer&lt;\/b&gt; &amp; 🔥<\/td>/);
});
