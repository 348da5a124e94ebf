/** The built-in exporters. Only the one that runs is loaded. */
import type { Exporter } from './exporter.ts';

export const exporters: Readonly<Record<string, { summary: string; load: () => Promise<Exporter> }>> = {
  node: {
    summary: 'Export the metrics of this machine, like node_exporter',
    load: async () => (await import('./node/exporter.ts')).nodeExporter,
  },
  blackbox: {
    summary: 'Probe endpoints over HTTP, TCP, DNS, gRPC and ICMP, like blackbox_exporter',
    load: async () => (await import('./blackbox/exporter.ts')).blackboxExporter,
  },
  mysqld: {
    summary: 'Export the metrics of MySQL and MariaDB servers, like mysqld_exporter',
    load: async () => (await import('./mysqld/exporter.ts')).mysqldExporter,
  },
  'kube-state': {
    summary: 'Export the state of Kubernetes objects, like kube-state-metrics',
    load: async () => (await import('./kube_state/exporter.ts')).kubeStateExporter,
  },
};
