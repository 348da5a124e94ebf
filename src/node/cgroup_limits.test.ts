import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { cgroupCores, cgroupMemoryBytes } from '../../bin/cgroup_limits.mjs';
import { defaultWorkers } from '../../bin/launcher.mjs';

const limitOf = (cgroup: string, files: Record<string, string>, limit = cgroupMemoryBytes): number =>
  limit((path) =>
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

test("on cgroup v1, a reservation does not count as a limit, and a container's cgroup is found at the root", () => {
  const files = {
    'memory/memory.soft_limit_in_bytes': '1000\n',
    'memory/memory.stat': 'cache 5\nhierarchical_memory_limit 4000\nhierarchical_memsw_limit 8000\n',
  };
  assert.equal(limitOf('5:cpu,cpuacct:/docker/x\n4:memory:/docker/x\n0::/\n', files), 4000);
});

test('the lowest CPU quota of the cgroup and its ancestors applies, on both versions', () => {
  const v2 = {
    'a/b/c/cpu.max': 'max 100000\n',
    'a/b/cpu.max': '125000 50000\n',
    'a/cpu.max': '800000 100000\n',
  };
  assert.equal(limitOf('0::/a/b/c\n', v2, cgroupCores), 2.5);
  assert.equal(limitOf('0::/\n', { 'cpu.max': 'max 100000\n' }, cgroupCores), Infinity);
  const docker = '6:cpuset:/other\n5:cpu,cpuacct:/docker/x\n0::/\n';
  const v1 = { 'cpu/cpu.cfs_quota_us': '300000\n', 'cpu/cpu.cfs_period_us': '100000\n' };
  assert.equal(limitOf(docker, v1, cgroupCores), 3);
  assert.equal(limitOf(docker, { ...v1, 'cpu/cpu.cfs_quota_us': '-1\n' }, cgroupCores), Infinity);
  assert.equal(limitOf('', {}, cgroupCores), Infinity);
});

test('the launcher sizes the heap by the limit, not by a reservation', () => {
  for (const [command, limit, reserved, heap] of [
    ['node', 8192, 256, '6144'],
    ['node', 2048, 256, '1536'],
    ['import', 8192, 256, '4096'],
    ['node', 2048, 2048, undefined],
  ] as const) {
    const script = `
      const read = (path) => path === '/proc/self/cgroup' ? '4:memory:/' : 'hierarchical_memory_limit ${limit * 2 ** 20}';
      process.getBuiltinModule = () => ({ readFileSync: read });
      process.constrainedMemory = () => ${reserved * 2 ** 20};
      os.totalmem = () => 2 ** 34;
      import('${new URL('../../bin/launcher.mjs', import.meta.url)}').then((it) => console.log(it.missingFlags(['${command}'])));`;
    const flags = execFileSync(process.execPath, ['--eval', script], { encoding: 'utf8', env: {} });
    assert.equal(/old-space-size=(\d+)/.exec(flags)?.[1], heap);
  }
});

test('nodes on one machine divide its cores but one, and each stays within its own quota', () => {
  const workers = (nodes: number, quota: number) =>
    [2, 4, 8, 16, 64].map((cores) => defaultWorkers(nodes, cores, quota));
  assert.deepEqual(workers(1, Infinity), [1, 3, 7, 8, 8]);
  assert.deepEqual(workers(3, Infinity), [1, 1, 2, 5, 8]);
  assert.deepEqual(workers(3, 3.5), [1, 1, 2, 2, 2]);
});
