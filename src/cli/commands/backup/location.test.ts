import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runCli } from '../../cli.ts';
import { isWithin } from './location.ts';

async function backup(...words: string[]): Promise<string> {
  let text = '';
  const out = (more: string): void => {
    text += more;
  };
  const code = await runCli(['backup', ...words, '--url=127.0.0.1:2'], { out, error: out });
  return `${code} ${text}`;
}

test('a misspelled command of backup gets a suggestion, and a lone word is named as a directory', async () => {
  assert.equal(await backup('lsit', '/b'), "2 torchring: unknown command 'lsit' (Did you mean list?)\n");
  assert.match(await backup('ls'), /^1 Creating a backup in the new directory \.\/ls, /);
  for (const words of [['./ls'], ['create', 'ls']])
    assert.match(await backup(...words), /^1 torchring: no response/);
});

test('a location is within a bucket if it is the same or lies below it', () => {
  assert.ok(isWithin('s3://b/p', 's3://b/p/'));
  assert.ok(isWithin('s3://b/backups', 's3://b'));
  assert.ok(isWithin('/none/x/../old/new', '/none/old'));
  assert.ok(!isWithin('s3://b/p2', 's3://b/p'));
  assert.ok(!isWithin('gs://b/p', 's3://b/p'));
});
