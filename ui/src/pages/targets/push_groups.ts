/** The groups of Pushgateway's /api/v1/metrics. */
import type { Labels } from '../../api/types.ts';

interface Family {
  type: string;
  help?: string;
  metrics: { labels: Labels; value?: string; count?: string; sum?: string }[];
}

/** Every other key is the name of a metric family. */
export type GroupResponse = { labels: Labels; last_push_successful: boolean };

export function readGroup({ labels, last_push_successful: isHealthy, ...rest }: GroupResponse) {
  const {
    push_time_seconds: pushTime,
    push_failure_time_seconds: _,
    ...families
  } = rest as Record<string, Family>;
  return {
    labels,
    isHealthy,
    name: `${labels['job']} ${Object.values(labels)}`,
    path: groupPath(labels),
    pushedMs: Number(pushTime?.metrics[0]?.value) * 1000,
    families: Object.entries(families),
  };
}

/** Values are always base64, which is the only form that can carry slashes, dots and empty values. */
function groupPath({ job = '', ...others }: Labels): string {
  const segment = (name: string, value: string) => `${escapeName(name)}@base64/${base64Url(value) || '='}`;
  return [
    'metrics',
    segment('job', job),
    ...Object.entries(others).map(([name, value]) => segment(name, value)),
  ].join('/');
}

function base64Url(text: string): string {
  return btoa(String.fromCharCode(...new TextEncoder().encode(text)))
    .replaceAll('+', '-')
    .replaceAll('/', '_');
}

/** Prometheus' value encoding for UTF-8 label names. */
function escapeName(name: string): string {
  if (/^[a-zA-Z_]\w*$/.test(name)) return name;
  return `U__${name.replace(/^\d|[^a-zA-Z0-9]/gu, (char) => (char === '_' ? '__' : `_${char.codePointAt(0)?.toString(16)}_`))}`;
}
