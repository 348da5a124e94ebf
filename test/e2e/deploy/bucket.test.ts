/** The bucket's settings in the chart and the compose file reach a node as valid flags. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parseEnv } from 'node:util';
import { parse } from 'yaml';
import { resolveNodeFlags } from '../../../src/node/index.ts';
import { servicesUp, skipWithoutServices } from '../../compatibility/peers/services.ts';

const root = new URL('../../../', import.meta.url);
const flagsOf = (environment: NodeJS.ProcessEnv) => resolveNodeFlags(new Map(), environment, () => true);

test('unset compose variables keep the defaults and the env_file of an override', () => {
  const read = (path: string): string => readFileSync(new URL(path, root), 'utf8');
  const { node, drainer } = parse(read('docker-compose.cluster.yml'), { merge: true }).services;
  assert.equal(node.environment, undefined, 'it would replace a retention that is set by env_file');
  assert.deepEqual(drainer.env_file, node.env_file);
  const flagsWith = (variables: Record<string, string>) =>
    flagsOf(
      parseEnv(
        read(node.env_file[0]).replaceAll(
          /\$\{(\w+):-(\w*)\}/g,
          (_, name, unset) => variables[name] ?? unset,
        ),
      ),
    );
  for (const flag of ['bucketUrl', 'bucketAfterMs', 'bucketCacheBytes'] as const)
    assert.equal(flagsWith({})[flag], flagsOf({})[flag]);
  assert.equal(flagsWith({}).clusterShards, 128, 'the volumes of earlier releases have as many');
  for (const url of ['s3://b/p', 'gs://b/p', 'azblob://c'])
    assert.equal(flagsWith({ TORCHRING_STORAGE_BUCKET_URL: url }).bucketUrl, url);
});

test('the chart passes the bucket flags only with a URL', { skip: skipWithoutServices }, () => {
  const run = (program: string, ...words: string[]) =>
    execFileSync(program, words, { cwd: root, encoding: 'utf8', stdio: 'pipe' });
  const helm = `${run(servicesUp, 'install', 'kubernetes').trim().split('\n').at(-1)}/helm`;
  const rendered = (values: string): string[] =>
    run(
      helm,
      'template',
      'deploy/helm/torchring',
      '-s',
      'templates/statefulset.yaml',
      `--set=image.repository=torchring,${values}`,
    ).match(/--storage\.bucket[^"]*|secretRef.*|AZURE_STORAGE.*|GOOGLE_APP\w*|bucket-key.*/g) ?? [];
  // `helm upgrade --reuse-values` from an earlier chart has no such section.
  for (const values of ['bucket=null', 'bucket.after=1d']) assert.deepEqual(rendered(values), []);
  assert.deepEqual(
    [...rendered('bucket.url=s3://b/p,bucket.s3.region=r,bucket.existingSecret=keys')],
    [
      '--storage.bucket.after=7d',
      '--storage.bucket.cache-size=2GB',
      '--storage.bucket.s3.region=r',
      '--storage.bucket.url=s3://b/p',
      'secretRef: {name: "keys"}',
    ],
  );
  assert.deepEqual(rendered('bucket.url=azblob://c/p,bucket.azure.account=a').slice(2), [
    '--storage.bucket.url=azblob://c/p',
    'AZURE_STORAGE_ACCOUNT, value: "a"}',
  ]);
  assert.deepEqual(rendered('bucket.url=gs://b,bucket.google.keySecret=k').slice(2), [
    '--storage.bucket.url=gs://b',
    'GOOGLE_APPLICATION_CREDENTIALS',
    'bucket-key, mountPath: /etc/torchring/bucket, readOnly: true}',
    'bucket-key, secret: {secretName: "k"}}',
  ]);
});
