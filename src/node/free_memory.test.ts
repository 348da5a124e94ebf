import assert from 'node:assert/strict';
import { test } from 'node:test';
import { roomFor } from '../lib/base/index.ts';
import { VirtualClock } from '../lib/base/testing/virtual_clock.ts';
import { freeMemoryBytes } from './free_memory.ts';
import { MemoryAccount } from './memory_account.ts';

const machine = { '/proc/meminfo': 'MemTotal:    900000 kB\nMemFree:  10 kB\nMemAvailable:     500 kB\n' };
const freeWith = (files: Record<string, string>) => freeMemoryBytes((path) => files[path] ?? '');

test('free memory includes caches, and ends at the limit of a shared cgroup', () => {
  assert.equal(freeWith({}), Infinity);
  assert.equal(freeWith(machine), 512_000);
  const arcstats = 'c_min    4    1000\nhdr_size  4  7\nsize     4    9000\n';
  assert.equal(freeWith({ ...machine, '/proc/spl/kstat/zfs/arcstats': arcstats }), 520_000);
  const v2 = {
    '/proc/self/cgroup': '0::/all/one\n',
    '/sys/fs/cgroup/all/one/memory.max': 'max\n',
    '/sys/fs/cgroup/all/memory.max': '9000\n',
    '/sys/fs/cgroup/all/memory.stat': 'anon 7000\nfile 2000\n',
  };
  assert.equal(freeWith({ ...machine, ...v2 }), 2_000);
  const v1 = {
    '/proc/self/cgroup': '4:memory:/all\n',
    '/sys/fs/cgroup/memory/all/memory.limit_in_bytes': '9000\n',
    '/sys/fs/cgroup/memory/all/memory.stat': 'rss 1\ntotal_rss 6000\n',
  };
  assert.equal(freeWith({ ...machine, ...v1 }), 3_000);
});

test("the cache of its ZFS host is not an LXC guest's free memory", () => {
  const guest = { '/proc/meminfo': `MemTotal: ${2 ** 21} kB\nMemAvailable: ${2 ** 20} kB\n` };
  const large = `c_min 4 ${2 ** 30}\nsize 4 ${6 * 2 ** 30}\n`;
  const small = `c_min 4 0\nsize 4 ${2 ** 29}\nmemory_all_bytes 4 ${2 ** 34}\n`;
  for (const arcstats of [large, small])
    assert.equal(freeWith({ ...guest, '/proc/spl/kstat/zfs/arcstats': arcstats }), 2 ** 30);
});

test('a node that shares memory may take more than an equal part, and refuses when the others have the rest', () => {
  const clock = new VirtualClock();
  const used = { own: 400, others: 100 };
  const process = {
    usedBytes: () => used.own,
    bufferBytes: () => 0,
    threadBytes: () => 0,
    heapShare: () => 0,
    collect: () => undefined,
  };
  const account = new MemoryAccount(1_000, clock, process, () => 1_000 - used.own - used.others);
  const state = () => [
    roomFor('growth', account) <= 0,
    roomFor('queries', account) > 100,
    account.limitBytes,
  ];
  assert.deepEqual(state(), [false, true, 650]);
  used.others = 500;
  clock.advance(1_000);
  assert.deepEqual(state(), [true, false, 450]);
  used.others = 0;
  clock.advance(1_000);
  assert.deepEqual(state(), [false, true, 700]);
});
