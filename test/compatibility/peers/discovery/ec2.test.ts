/** EC2 discovery against the moto emulator, compared with Prometheus. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runProvider } from '../../../e2e/discovery/provider.ts';
import { skipWithoutServices, startService } from '../services.ts';
import { compareDiscovery } from './comparison.ts';

test('EC2 labels through create, change, delete and a restart', {
  skip: skipWithoutServices,
}, async (context) => {
  const ec2 = await startService(context, 'ec2');
  const profiles = join(ec2.directory, 'credentials');
  writeFileSync(profiles, '[test]\naws_access_key_id=a\naws_secret_access_key=b\n');
  Object.assign(process.env, {
    AWS_ENDPOINT_URL: ec2.url,
    AWS_EC2_METADATA_DISABLED: 'true',
    AWS_SHARED_CREDENTIALS_FILE: profiles,
    AWS_CONFIG_FILE: profiles,
  });
  const call = async (parameters: Record<string, string>): Promise<string> => {
    const authorization =
      'AWS4-HMAC-SHA256 Credential=a/20260101/us-east-1/ec2/aws4_request, SignedHeaders=host, Signature=0';
    const response = await fetch(ec2.url, {
      method: 'POST',
      headers: { authorization },
      body: new URLSearchParams({ Version: '2016-11-15', ...parameters }),
    });
    const text = await response.text();
    assert.ok(response.ok, text);
    return /<instanceId>(.*?)</.exec(text)?.[1] ?? '';
  };
  const launch = (): Promise<string> =>
    call({ Action: 'RunInstances', ImageId: 'ami-12c6146b', MinCount: '1', MaxCount: '1' });
  const [first, second] = [await launch(), await launch()];
  const common = { endpoint: ec2.url, region: 'us-east-1', refresh_interval: '1s' };
  const keys = { access_key: 'a', secret_key: 'b' };
  const filters = [{ name: 'instance-state-name', values: ['pending', 'running'] }];
  const comparison = await compareDiscovery(context, {
    all: { ec2_sd_configs: [{ ...common, ...keys }] },
    running: { ec2_sd_configs: [{ ...common, profile: 'test', port: 9100, filters }] },
  });
  await comparison.agree(first, second, 'job=all', 'job=running');

  await call({ Action: 'TerminateInstances', 'InstanceId.1': second });
  await call({ Action: 'CreateTags', 'ResourceId.1': first, 'Tag.1.Key': 'a:b', 'Tag.1.Value': '007 & <ü>' });
  await comparison.agree('tag_a_b=007 & <ü>');

  await comparison.restart(ec2);
  await comparison.agree(await launch());

  const assumed = runProvider(context, 'ec2', {
    ...common,
    ...keys,
    role_arn: 'arn:aws:iam::123456789012:role/test',
  });
  await assumed.until(() => assumed.targets.length === 1);
});
