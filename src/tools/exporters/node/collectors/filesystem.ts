/** Space and inodes of mounted filesystems. A hung mount is reported as a device error until it responds again. */
import type { StatsFs } from 'node:fs';
import { statfs } from 'node:fs/promises';
import { errorText } from '../../../../lib/base/index.ts';
import { parseGoDuration } from '../../../../lib/config/index.ts';
import { spaceOf } from '../../../../lib/disk/index.ts';
import type { Exposition } from '../../exposition.ts';
import { SharedCalls } from '../../timing.ts';
import type { Collector } from '../collector.ts';
import { read, readOptional } from '../files.ts';

function parseMount(line: string, root: string) {
  const fields = line.split(' ');
  const [, , numbers = '', , escaped = '', options] = fields;
  const [fstype = '', device = '', superOptions] = fields.slice(fields.indexOf('-') + 1);
  const [major = '', minor = ''] = numbers.split(':');
  const path = escaped.replace(/\\([0-7]{3})/g, (_, octal: string) =>
    String.fromCharCode(Number.parseInt(octal, 8)),
  );
  const mountpoint = `${path}/`.startsWith(`${root}/`) ? path.slice(root.length) || '/' : path;
  const isReadOnly = /(^|,)(emergency_)?ro(,|$)/.test(`${options},${superOptions}`);
  return { device, fstype, mountpoint, major, minor, isReadOnly };
}

/** `stats` is the error text if the mount failed. */
function addMount(out: Exposition, mount: ReturnType<typeof parseMount>, stats: StatsFs | string): void {
  const { device, fstype, mountpoint, major, minor } = mount;
  const hasFailed = typeof stats === 'string';
  const labels = { device, device_error: hasFailed ? stats : '', fstype, mountpoint };
  const set = (name: string, help: string, value: number): void =>
    out.set(`node_filesystem_${name}`, help, value, labels);
  set('device_error', 'Whether reading the statistics failed.', Number(hasFailed));
  set('readonly', 'Whether the filesystem is read-only.', Number(mount.isReadOnly));
  if (hasFailed) return;
  const { totalBytes, usedBytes, freeBytes } = spaceOf(stats);
  set('size_bytes', 'Size of the filesystem.', totalBytes);
  set('free_bytes', 'Free space.', totalBytes - usedBytes);
  set('avail_bytes', 'Space available to unprivileged users.', freeBytes);
  set('files', 'Total inodes.', stats.files);
  set('files_free', 'Free inodes.', stats.ffree);
  out.set('node_filesystem_mount_info', 'Device of the mount.', 1, { device, major, minor, mountpoint });
}

export const filesystem: Collector = ({ proc, root, flags }) => {
  const prefix = 'collector.filesystem';
  const hasPath = flags.filter(`${prefix}.mount-points`, `${prefix}.ignored-mount-points`);
  const hasType = flags.filter(`${prefix}.fs-types`, `${prefix}.ignored-fs-types`);
  const calls = new SharedCalls<StatsFs>(
    flags.parsed(`${prefix}.mount-timeout`, parseGoDuration),
    'mountpoint timeout',
  );
  const query = (path: string): Promise<StatsFs | string> =>
    calls
      .run(path, () => statfs(path))
      .catch((error: unknown) => errorText(error).replace(/^\w+: |, statfs .*/gs, ''));
  return async (out) => {
    const mounts = (readOptional(`${proc}/1/mountinfo`) ?? read(`${proc}/self/mountinfo`))
      .split('\n')
      .map((line) => parseMount(line, root))
      .filter(({ mountpoint, fstype }) => hasPath(mountpoint) && hasType(fstype));
    await Promise.all(
      mounts.map(async (mount) => addMount(out, mount, await query(root + mount.mountpoint))),
    );
  };
};
