/** Disk I/O from /proc/diskstats, and device properties from udev. */
import type { Exposition, LabelValues } from '../../exposition.ts';
import type { Collector } from '../collector.ts';
import { read, readOptional, rows } from '../files.ts';

const sectorBytes = 512;
const millisecond = 0.001;
const columns: readonly (readonly [name: string, help: string, scale?: number])[] = [
  ['reads_completed_total', 'Completed reads.'],
  ['reads_merged_total', 'Merged reads.'],
  ['read_bytes_total', 'Bytes read.', sectorBytes],
  ['read_time_seconds_total', 'Time spent on reads.', millisecond],
  ['writes_completed_total', 'Completed writes.'],
  ['writes_merged_total', 'Merged writes.'],
  ['written_bytes_total', 'Bytes written.', sectorBytes],
  ['write_time_seconds_total', 'Time spent on writes.', millisecond],
  ['io_now', 'Requests in progress.'],
  ['io_time_seconds_total', 'Time with requests in progress.', millisecond],
  ['io_time_weighted_seconds_total', 'I/O time weighted by the requests in progress.', millisecond],
  ['discards_completed_total', 'Completed discards.'],
  ['discards_merged_total', 'Merged discards.'],
  ['discarded_sectors_total', 'Discarded sectors.'],
  ['discard_time_seconds_total', 'Time spent on discards.', millisecond],
  ['flush_requests_total', 'Completed flushes.'],
  ['flush_requests_time_seconds_total', 'Time spent on flushes.', millisecond],
];

function addProperties(out: Exposition, udev: string, device: string, identity: LabelValues): void {
  const properties = new Map([...udev.matchAll(/^E:(\w+)=(.*)$/gm)].map(([, key, value]) => [key, value]));
  const labels = (prefix: string, ...names: string[]): LabelValues => ({
    device,
    ...Object.fromEntries(names.map((name) => [name, properties.get(prefix + name.toUpperCase()) ?? ''])),
  });
  const serial =
    properties.get('SCSI_IDENT_SERIAL') ||
    properties.get('ID_SERIAL_SHORT') ||
    properties.get('ID_SERIAL') ||
    '';
  out.set('node_disk_info', 'Identity of the disk.', 1, {
    ...identity,
    ...labels('ID_', 'path', 'wwn', 'model', 'revision'),
    serial,
  });
  if (properties.get('ID_FS_TYPE')) {
    out.set(
      'node_disk_filesystem_info',
      'Filesystem on the disk.',
      1,
      labels('ID_FS_', 'type', 'usage', 'uuid', 'version'),
    );
  }
  if (properties.get('DM_NAME')) {
    out.set(
      'node_disk_device_mapper_info',
      'Device mapper names.',
      1,
      labels('DM_', 'name', 'uuid', 'vg_name', 'lv_name', 'lv_layer'),
    );
  }
  for (const name of ['write_cache', 'write_cache_enabled', 'rotation_rate_rpm']) {
    out.set(
      `node_disk_ata_${name}`,
      `ATA property ${name}.`,
      Number(properties.get(`ID_ATA_${name.toUpperCase()}`)),
      { device },
    );
  }
}

export const diskstats: Collector = ({ proc, sys, flags }) => {
  const isIncluded = flags.filter('collector.diskstats.device', 'collector.diskstats.ignored-devices');
  const udev = flags.text('path.udev.data');
  return (out) => {
    for (const [major = '', minor = '', device = '', ...values] of rows(read(`${proc}/diskstats`))) {
      if (!isIncluded(device)) continue;
      for (const [column, [name, help, scale = 1]] of columns.entries()) {
        out.set(`node_disk_${name}`, help, Number(values[column]) * scale, { device });
      }
      const rotational = readOptional(`${sys}/block/${device}/queue/rotational`) ?? '0';
      addProperties(out, readOptional(`${udev}/b${major}:${minor}`) ?? '', device, {
        major,
        minor,
        rotational,
      });
    }
  };
};
