/** The kernel and the host name. */
import { hostname, machine, release, type, version } from 'node:os';
import type { Collector } from '../collector.ts';
import { readOptional } from '../files.ts';

export const uname: Collector = () => (out) => {
  out.set('node_uname_info', 'Result of the uname system call.', 1, {
    domainname: readOptional('/proc/sys/kernel/domainname') ?? '(none)',
    machine: machine(),
    nodename: hostname(),
    release: release(),
    sysname: type(),
    version: version(),
  });
};
