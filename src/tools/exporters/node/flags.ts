/** The node exporter's flags, with the original's defaults. */
import { type FlagSpecs, filterFlags } from '../flags.ts';

export const unsupportedCollectors: readonly string[] = `bcache bcachefs bonding btrfs buddyinfo cgroups
  cpu_vulnerabilities drbd drm edac ethtool fibrechannel infiniband interrupts ipvs kernel_hung ksmd lnstat logind
  meminfo_numa mountstats network_route nfs nfsd ntp nvme pcidevice perf powersupplyclass processes qdisc rapl runit
  selinux slabinfo softirqs supervisord swap sysctl systemd tapestats tcpstat timex watchdog wifi xfrm xfs zfs
  zoneinfo`.split(/\s+/);

export const nodeFlags: FlagSpecs = {
  'web.max-requests': ['40', 'Maximum number of parallel scrapes; 0 for no limit.'],
  'path.procfs': ['/proc', 'Mount point of procfs.'],
  'path.sysfs': ['/sys', 'Mount point of sysfs.'],
  'path.rootfs': ['/', "Mount point of the host's root filesystem."],
  'path.udev.data': ['/run/udev/data', 'Directory of the udev database.'],
  'collector.disable-defaults': [false, 'Run only the collectors that are enabled by a flag.'],
  'collector.cpu.guest': [true, 'Export node_cpu_guest_seconds_total. On by default.'],
  ...filterFlags('collector.arp.device', 'network devices'),
  ...filterFlags(
    'collector.diskstats.device',
    'disks',
    '^(z?ram|loop|fd|(h|s|v|xv)d[a-z]|nvme\\d+n\\d+p)\\d+$',
  ),
  ...filterFlags(
    'collector.filesystem.mount-points',
    'mount points',
    '^/(dev|proc|run/credentials/.+|sys|var/lib/docker/.+|var/lib/containers/storage/.+)($|/)',
  ),
  ...filterFlags(
    'collector.filesystem.fs-types',
    'filesystem types',
    '^(autofs|binfmt_misc|bpf|cgroup2?|configfs|debugfs|devpts|devtmpfs|fusectl|hugetlbfs|iso9660|mqueue|nsfs|overlay|proc|procfs|pstore|rpc_pipefs|securityfs|selinuxfs|squashfs|erofs|sysfs|tracefs)$',
  ),
  'collector.filesystem.mount-timeout': ['5s', 'How long to wait for a mount before reporting it as hung.'],
  ...filterFlags('collector.hwmon.chip', 'chips'),
  ...filterFlags('collector.hwmon.sensor', 'sensors ("chip;sensor")'),
  ...filterFlags('collector.netdev.device', 'network devices'),
  'collector.netclass.ignored-devices': ['^$', 'Regular expression of the network devices to exclude.'],
  'collector.netclass.ignore-invalid-speed': [false, 'Leave out negative link speeds.'],
  'collector.netstat.fields': [
    '^(.*_(InErrors|InErrs)|Ip_Forwarding|Ip(6|Ext)_(InOctets|OutOctets)|Icmp6?_(InMsgs|OutMsgs)|TcpExt_(Listen.*|Syncookies.*|TCPSynRetrans|TCPTimeouts|TCPOFOQueue|TCPRcvQDrop)|Tcp_(ActiveOpens|InSegs|OutSegs|OutRsts|PassiveOpens|RetransSegs|CurrEstab)|Udp6?_(InDatagrams|OutDatagrams|NoPorts|RcvbufErrors|SndbufErrors))$',
    'Regular expression of the fields to export.',
  ],
  'collector.textfile.directory': [[], 'Directory or glob of directories with *.prom files. Repeatable.'],
  'collector.vmstat.fields': [
    '^(oom_kill|pgpg|pswp|pg.*fault).*',
    'Regular expression of the fields to export.',
  ],
  // Former names of the exclude flags, still common in deployments.
  'collector.diskstats.ignored-devices': ['', ''],
  'collector.filesystem.ignored-mount-points': ['', ''],
  'collector.filesystem.ignored-fs-types': ['', ''],
};
