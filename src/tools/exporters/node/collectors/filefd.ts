/** System-wide file descriptors. */
import type { Collector } from '../collector.ts';
import { read } from '../files.ts';

export const filefd: Collector =
  ({ proc }) =>
  (out) => {
    const [allocated, , maximum] = read(`${proc}/sys/fs/file-nr`).split(/\s+/).map(Number);
    out.set('node_filefd_allocated', 'Allocated file descriptors.', allocated);
    out.set('node_filefd_maximum', 'Limit of file descriptors.', maximum);
  };
