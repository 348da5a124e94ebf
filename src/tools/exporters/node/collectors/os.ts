/** The distribution, from os-release. */
import { parseEnv } from 'node:util';
import type { Collector } from '../collector.ts';
import { read, readOptional } from '../files.ts';

const identity = ['id', 'id_like', 'name'];
const details =
  'build_id image_id image_version pretty_name variant variant_id version version_codename version_id'.split(
    ' ',
  );

export const os: Collector =
  ({ root }) =>
  (out) => {
    const release = parseEnv(readOptional(`${root}/etc/os-release`) ?? read(`${root}/usr/lib/os-release`));
    const labels = (names: string[]) =>
      Object.fromEntries(names.map((name) => [name, release[name.toUpperCase()] ?? '']));
    out.set('node_os_info', 'Identity of the operating system.', 1, labels([...identity, ...details]));
    out.set(
      'node_os_version',
      'Major and minor version.',
      Number.parseFloat(release['VERSION_ID'] ?? ''),
      labels(identity),
    );
    out.set(
      'node_os_support_end_timestamp_seconds',
      'End of support.',
      Date.parse(release['SUPPORT_END'] ?? '') / 1000,
    );
  };
