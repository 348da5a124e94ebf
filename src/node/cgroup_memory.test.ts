import assert from 'node:assert/strict';
import { test } from 'node:test';
import { cgroupMemoryBytes } from './cgroup_memory.ts';

const limitOf = (cgroup: string, files: Record<string, string>): number =>
  cgroupMemoryBytes((path) =>
    path === '/proc/self/cgroup' ? cgroup : (files[path.replace('/sys/fs/cgroup/', '')] ?? ''),
  );

test('on cgroup v2, the lowest limit of the cgroup and its ancestors applies', () => {
  const own = '0::/a.slice/b.service\n';
  const files = { 'a.slice/b.service/memory.max': 'max\n', 'a.slice/memory.max': '2000\n' };
  assert.equal(limitOf(own, files), 2000);
  assert.equal(limitOf(own, { ...files, 'a.slice/b.service/memory.high': '1500\n' }), 1500);
  assert.equal(limitOf('0::/\n', { 'memory.max': '3000\n', 'memory.low': '1000\n' }), 3000);
  assert.equal(limitOf(own, {}), Infinity);
  assert.equal(limitOf('', {}), Infinity);
});

test("on cgroup v1, a reservation is no limit, and a container's cgroup is found at the root", () => {
  const files = {
    'memory/memory.soft_limit_in_bytes': '1000\n',
    'memory/memory.stat': 'cache 5\nhierarchical_memory_limit 4000\nhierarchical_memsw_limit 8000\n',
  };
  assert.equal(limitOf('5:cpu,cpuacct:/docker/x\n4:memory:/docker/x\n0::/\n', files), 4000);
});
