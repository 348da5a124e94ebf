import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, test } from 'node:test';
import { systemClock } from '../base/index.ts';
import { type SigV4Config, sigv4 } from '../config/index.ts';
import { createAwsSigner } from './sigv4.ts';

// The credential chain must see nothing of the machine that runs the test.
const directory = mkdtempSync(join(tmpdir(), 'torchring-aws-'));
after(() => rmSync(directory, { recursive: true }));
for (const name of Object.keys(process.env)) if (name.startsWith('AWS_')) delete process.env[name];
Object.assign(process.env, {
  AWS_EC2_METADATA_DISABLED: 'true',
  AWS_CONFIG_FILE: join(directory, 'config'),
  AWS_SHARED_CREDENTIALS_FILE: join(directory, 'none'),
});
const issuedFile = join(directory, 'issued.json');
writeFileSync(
  join(directory, 'config'),
  `[profile ops]\nregion=eu-north-1\naws_access_key_id=PROFILE\naws_secret_access_key=s
[profile process]\ncredential_process=cat ${issuedFile}\n`,
);

const nowMs = Date.parse('2015-08-30T12:36:00Z');
const clock = { ...systemClock, nowMs: () => nowMs };

async function signer(part: Partial<SigV4Config>): Promise<() => Promise<Record<string, string>>> {
  const made = await createAwsSigner({ ...sigv4.initial(), ...part }, 'service', clock);
  return () =>
    made.sign(
      { method: 'GET', url: 'https://example.amazonaws.com/', headers: {} },
      new AbortController().signal,
    );
}

test("signs the get-vanilla request of AWS's test suite", async () => {
  const sign = await signer({
    region: 'us-east-1',
    accessKey: 'AKIDEXAMPLE',
    secretKey: 'wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY',
  });
  assert.match(
    (await sign())['authorization'] ?? '',
    /Signature=5fa00fa31553b73ebf1942676e86291e8372ff2a2260956d9b8aae1d763fbf31$/,
  );
});

test('takes the region and keys from a profile, and reports a missing region', async () => {
  const sign = await signer({ profile: 'ops' });
  assert.match((await sign())['authorization'] ?? '', /Credential=PROFILE\/20150830\/eu-north-1\//);
  await assert.rejects(signer({}), /no AWS region/);
});

test('assumes a role once, and again before its credentials expire', async (context) => {
  const calls: string[] = [];
  const sts = createServer(async (request, response) => {
    calls.push(await text(request));
    const expiration = new Date(Date.now() + 3_600_000).toISOString();
    response.end(`<AssumeRoleResponse><AssumeRoleResult><Credentials><AccessKeyId>ROLE</AccessKeyId><SecretAccessKey>s</SecretAccessKey>
      <SessionToken>token-${calls.length}</SessionToken><Expiration>${expiration}</Expiration></Credentials></AssumeRoleResult></AssumeRoleResponse>`);
  });
  await once(sts.listen(0, '127.0.0.1'), 'listening');
  context.after(() => sts.close());
  process.env['AWS_ENDPOINT_URL_STS'] = `http://127.0.0.1:${(sts.address() as AddressInfo).port}`;
  const sign = await signer({ profile: 'ops', roleArn: 'arn:aws:iam::1:role/r', externalId: 'outside' });
  const token = async () => (await sign())['x-amz-security-token'];
  assert.deepEqual(await Promise.all([token(), token()]), ['token-1', 'token-1']);
  assert.match(calls[0] ?? '', /ExternalId=outside/);
  context.mock.timers.enable({ apis: ['Date'], now: Date.now() + 3_590_000 });
  assert.equal(await token(), 'token-2');
});

test('expired credentials are never used, and are renewed as soon as their source is back', async (context) => {
  const issue = (SessionToken: string, lifetimeMs: number): void => {
    const Expiration = new Date(Date.now() + lifetimeMs).toISOString();
    const credentials = { Version: 1, AccessKeyId: 'ID', SecretAccessKey: 's', SessionToken, Expiration };
    writeFileSync(issuedFile, JSON.stringify(credentials));
  };
  issue('first', 3_600_000);
  const sign = await signer({ region: 'r', profile: 'process' });
  assert.equal((await sign())['x-amz-security-token'], 'first');
  context.mock.timers.enable({ apis: ['Date'], now: Date.now() + 3_601_000 });
  rmSync(issuedFile);
  await assert.rejects(sign(), /AWS credentials/);
  issue('stale', -1000);
  await assert.rejects(sign(), /AWS credentials/);
  issue('second', 3_600_000);
  assert.equal((await sign())['x-amz-security-token'], 'second');
});
