/** The series of a machine's cAdvisor, kubelet and node exporter. */
import { bytesPerMachine, coresPerMachine, nodeNameOf, type Pod, type Workload } from './objects.ts';
import { randomText, type SeriesList } from './series.ts';

const pages = 1 / 4096;
const directions = ['receive', 'transmit'];
const defaultBounds = '0.005 0.01 0.025 0.05 0.1 0.25 0.5 1.0 2.5 5.0 10.0';

export function cadvisorMachine(list: SeriesList, machine: number): void {
  const labels = { boot_id: randomText(machine, 32), machine_id: randomText(~machine, 32) };
  list.constant('machine_cpu_cores', coresPerMachine, labels);
  list.constant('machine_memory_bytes', bytesPerMachine, labels);
}

export function cadvisorPod(list: SeriesList, { workload, name: pod, uid, seed, isCrashing }: Pod): void {
  const slice = `/kubepods.slice/kubepods-burstable.slice/kubepods-burstable-pod${uid.replaceAll('-', '_')}.slice`;
  const { namespace, container } = workload;
  const cgroup = (name: string, image: string) => ({
    id: `${slice}/cri-containerd-${name}.scope`,
    image,
    name,
    namespace,
    pod,
  });
  const image = `registry.example.com/${namespace}/${workload.name}:v1.42.7`;
  const labels = { container, ...cgroup(randomText(seed + 2, 64), image) };
  const throttled = seed % 4 === 0 ? 0.2 : 0;
  list.counter('container_cpu_usage_seconds_total', 0.15, { ...labels, cpu: 'total' }, 1e6);
  list.counter('container_cpu_cfs_periods_total', 6, labels);
  list.counter('container_cpu_cfs_throttled_periods_total', isCrashing ? 3 : throttled, labels);
  list.counter('container_cpu_cfs_throttled_seconds_total', throttled / 20, labels, 1e6);
  list.gauge('container_memory_working_set_bytes', 4e8, labels, pages);
  list.gauge('container_memory_rss', 3e8, labels, pages);
  list.gauge('container_memory_cache', 5e7, labels, pages);
  list.constant('container_memory_swap', 0, labels);
  list.counter('container_oom_events_total', isCrashing ? 0.003 : 0, labels);
  const disk = { ...labels, device: '/dev/nvme0n1' };
  for (const operation of ['reads', 'writes']) {
    list.counter(`container_fs_${operation}_total`, 2, disk);
    list.counter(`container_fs_${operation}_bytes_total`, 30_000, disk, pages);
  }
  const network = { ...cgroup(randomText(seed + 3, 64), 'registry.k8s.io/pause:3.10'), interface: 'eth0' };
  for (const direction of directions) {
    list.counter(`container_network_${direction}_bytes_total`, 80_000, network);
    list.counter(`container_network_${direction}_packets_total`, 120, network);
    list.counter(`container_network_${direction}_packets_dropped_total`, isCrashing ? 0.1 : 0, network);
  }
}

export function kubelet(list: SeriesList, machine: number, { namespace, name }: Workload): void {
  list.constant('kubelet_node_name', 1, { node: nodeNameOf(machine) });
  list.constant('kubelet_running_pods', 40);
  list.constant('kubernetes_build_info', 1, { git_version: 'v1.33.2', platform: 'linux/amd64' });
  list.constant('kubelet_certificate_manager_client_ttl_seconds', 2e7);
  list.constant('kubelet_certificate_manager_client_expiration_renew_errors', 0);
  list.histogram('kubelet_pleg_relist_duration_seconds', defaultBounds, 1);
  for (const type of ['create', 'sync'])
    list.histogram('kubelet_pod_worker_duration_seconds', defaultBounds, 0.3, { operation_type: type });
  const volume = { namespace, persistentvolumeclaim: `data-${name}-${machine}` };
  list.constant('kubelet_volume_stats_capacity_bytes', 1e11, volume);
  list.constant('kubelet_volume_stats_inodes', 6e6, volume);
  for (const part of ['available', 'used'])
    list.gauge(`kubelet_volume_stats_${part}_bytes`, 5e10, volume, pages);
  for (const part of ['free', 'used']) list.gauge(`kubelet_volume_stats_inodes_${part}`, 3e6, volume);
}

export function nodeExporter(list: SeriesList, machine: number): void {
  const modes = {
    idle: 0.6,
    iowait: 0.01,
    irq: 0,
    nice: 0,
    softirq: 0.01,
    steal: 0.001,
    system: 0.08,
    user: 0.3,
  };
  for (let core = 0; core < coresPerMachine; core++) {
    for (const [mode, share] of Object.entries(modes))
      list.counter('node_cpu_seconds_total', share, { cpu: String(core), mode }, 100);
    if (core < coresPerMachine / 2)
      list.constant('node_cpu_core_throttles_total', 0, { core: String(core), package: '0' });
  }
  list.constant('node_memory_MemTotal_bytes', bytesPerMachine);
  for (const part of 'MemAvailable MemFree Buffers Cached Slab Active Inactive AnonPages'.split(' '))
    list.gauge(`node_memory_${part}_bytes`, part === 'MemAvailable' ? 3e10 : 5e9, {}, pages);
  for (const minutes of [1, 5, 15]) list.gauge(`node_load${minutes}`, 6, {}, 100);
  list.counter('node_vmstat_pgmajfault', 0.5);
  list.gauge('node_nf_conntrack_entries', 20_000);
  list.constant('node_nf_conntrack_entries_limit', 524_288);
  list.gauge('node_filefd_allocated', 9000, {}, 1 / 32);
  list.constant('node_filefd_maximum', 6_500_000);
  list.constant('node_textfile_scrape_error', 0);
  list.constant('node_timex_sync_status', 1);
  list.gauge('node_timex_offset_seconds', 1e-4, {}, 1e9);
  list.gauge('node_timex_maxerror_seconds', 0.01, {}, 1e6);
  nodeDisks(list);
  const virtual = Array.from({ length: 8 }, (_, i) => `veth${randomText(machine * 8 + i, 8)}`);
  for (const device of ['lo', 'eth0', 'cni0', ...virtual]) {
    list.constant('node_network_up', 1, { device });
    for (const direction of directions) {
      for (const [unit, rate] of Object.entries({ bytes: 2e6, packets: 3000, drop: 0.001, errs: 0 }))
        list.counter(`node_network_${direction}_${unit}_total`, rate, { device });
    }
  }
}

function nodeDisks(list: SeriesList): void {
  for (const [i, mountpoint] of ['/', '/var/lib/containerd', '/var/lib/kubelet'].entries()) {
    const device = `nvme${i}n1`;
    const labels = { device: `/dev/${device}p1`, fstype: 'ext4', mountpoint };
    list.constant('node_filesystem_size_bytes', 2e11, labels);
    list.gauge('node_filesystem_avail_bytes', 1e11, labels, pages);
    list.constant('node_filesystem_files', 13e6, labels);
    list.gauge('node_filesystem_files_free', 8e6, labels);
    list.constant('node_filesystem_readonly', 0, labels);
    for (const time of ['io_time', 'io_time_weighted', 'read_time', 'write_time'])
      list.counter(`node_disk_${time}_seconds_total`, 0.05, { device }, 1000);
    for (const bytes of ['read', 'written'])
      list.counter(`node_disk_${bytes}_bytes_total`, 1e6, { device }, pages);
  }
}
