/**
 * The Prometheus Operator gives each pod an external label with the pod's name, `prometheus_replica` by default. The nodes of a
 * cluster send every sample and alert once, from whichever node has it, so they must all have the same external labels.
 */
import type { FileReader } from './config.ts';

const externalLabels = /^( +)external_labels:\n(?:\1 .*\n)+/m;
const label = /^ +\S+: (\S+)$/gm;

/** Reads `configFile` without the external labels that contain `pod`. Their lines become empty, so errors keep their line numbers. */
export function withoutReplicaLabel(files: FileReader, configFile: string, pod: string): FileReader {
  if (pod === '') return files;
  const withoutOwn = (labels: string): string =>
    labels.replace(label, (line, value: string) => (value.includes(pod) ? '' : line));
  return {
    glob: (pattern) => files.glob(pattern),
    readText: async (path) => {
      const text = await files.readText(path);
      return path === configFile ? text.replace(externalLabels, withoutOwn) : text;
    },
  };
}
