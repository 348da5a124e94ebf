/** The collectors for Linux. */
import type { Collector } from './collector.ts';
import { arp } from './collectors/arp.ts';
import { conntrack } from './collectors/conntrack.ts';
import { cpu } from './collectors/cpu.ts';
import { cpufreq } from './collectors/cpufreq.ts';
import { diskstats } from './collectors/diskstats.ts';
import { dmi } from './collectors/dmi.ts';
import { entropy } from './collectors/entropy.ts';
import { filefd } from './collectors/filefd.ts';
import { filesystem } from './collectors/filesystem.ts';
import { hwmon } from './collectors/hwmon.ts';
import { loadavg } from './collectors/loadavg.ts';
import { mdadm } from './collectors/mdadm.ts';
import { meminfo } from './collectors/meminfo.ts';
import { netclass } from './collectors/netclass.ts';
import { netdev } from './collectors/netdev.ts';
import { netstat } from './collectors/netstat.ts';
import { os } from './collectors/os.ts';
import { pressure } from './collectors/pressure.ts';
import { schedstat } from './collectors/schedstat.ts';
import { sockstat } from './collectors/sockstat.ts';
import { softnet } from './collectors/softnet.ts';
import { stat } from './collectors/stat.ts';
import { textfile } from './collectors/textfile.ts';
import { thermalZone } from './collectors/thermal_zone.ts';
import { time } from './collectors/time.ts';
import { udpQueues } from './collectors/udp_queues.ts';
import { uname } from './collectors/uname.ts';
import { vmstat } from './collectors/vmstat.ts';

export const linuxCollectors: Readonly<Record<string, Collector>> = {
  arp,
  conntrack,
  cpu,
  cpufreq,
  diskstats,
  dmi,
  entropy,
  filefd,
  filesystem,
  hwmon,
  loadavg,
  mdadm,
  meminfo,
  netclass,
  netdev,
  netstat,
  os,
  pressure,
  schedstat,
  sockstat,
  softnet,
  stat,
  thermal_zone: thermalZone,
  time,
  udp_queues: udpQueues,
  uname,
  vmstat,
  // Last, so that a file cannot displace a built-in metric.
  textfile,
};
