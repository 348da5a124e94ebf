import { formatBytes, formatSeconds, formatValue } from '../../lib/format.ts';
import { formatDuration } from '../../lib/time.ts';
import type { NodeCapacity } from './capacity.ts';

export interface UsagePoint {
  timeMs: number;
  cpuCores: number;
  memoryBytes: number;
  samplesPerSecond: number | null;
  querySeconds: number | null;
  loopDelaySeconds: number;
  diskUsedBytes: number;
}

export interface NodeUsage {
  node: string;
  series: number | null;
  memoryBytes: number;
  diskBytes: number | null;
  diskSecondsUntilFull: number | null;
  history: UsagePoint[];
}

const yearSeconds = 365 * 86_400;
const weekSeconds = 7 * 86_400;

export function UsageRows({
  usage: { history, diskBytes, diskSecondsUntilFull },
  limits,
  color,
}: {
  usage: NodeUsage;
  limits?: NodeCapacity['now'];
  color: string;
}) {
  if (history.length === 0) return null;
  const untilFull = diskSecondsUntilFull ?? Infinity;
  // As df computes it: rounded up, and without the blocks that are reserved for root.
  const disk = (bytes: number) =>
    `${Math.ceil((100 * bytes) / (diskBytes ?? bytes))}%, ${formatBytes((diskBytes ?? bytes) - bytes)} free${untilFull < yearSeconds ? `, full in ${formatDuration(untilFull * 1000, 1)}` : ''}`;
  const tops: Partial<Record<keyof UsagePoint, number | null>> = {
    diskUsedBytes: diskBytes,
    memoryBytes: limits?.memoryLimitBytes,
  };
  const rows: [
    title: string,
    field: keyof UsagePoint,
    format: (value: number) => string,
    isHigh?: (value: number) => boolean,
  ][] = [
    [
      'CPU',
      'cpuCores',
      (cores) => `${cores.toFixed(2)}${limits ? ` of ${formatValue(limits.cpuLimitCores, 2)}` : ''} cores`,
    ],
    [
      'Memory limit',
      'memoryBytes',
      (bytes) =>
        limits
          ? `${Math.ceil((100 * bytes) / limits.memoryLimitBytes)}% of ${formatBytes(limits.memoryLimitBytes)}`
          : '–',
      (bytes) => bytes > 0.8 * (limits?.memoryLimitBytes ?? Infinity),
    ],
    ['Event loop delay', 'loopDelaySeconds', formatSeconds, (seconds) => seconds > 0.5],
    ['Ingest', 'samplesPerSecond', (rate) => `${formatValue(rate, 3)} samples/s`],
    ['Query latency', 'querySeconds', formatSeconds],
    [
      'Disk',
      'diskUsedBytes',
      disk,
      (bytes) => bytes > 0.9 * (diskBytes ?? Infinity) || untilFull < weekSeconds,
    ],
  ];
  return (
    <dl className="usage">
      {rows.map(([title, field, format, isHigh]) => {
        const values = history.map((point) => point[field] ?? null);
        const last = values.at(-1) ?? null;
        return (
          <div key={title}>
            <dt className="muted">{title}</dt>
            <dd>
              <span className={last !== null && isHigh?.(last) ? 'toned' : undefined} data-tone="warn">
                {last === null ? '–' : format(last)}
              </span>
              <Sparkline values={values} color={color} label={title} max={tops[field]} />
            </dd>
          </div>
        );
      })}
    </dl>
  );
}

function Sparkline({
  values,
  color,
  label,
  max,
}: {
  values: (number | null)[];
  color: string;
  label: string;
  max?: number | null;
}) {
  const top = max ?? (Math.max(...values.map((value) => value ?? 0)) || 1);
  const x = (at: number) => (values.length === 1 ? 62 : 2 + (60 * at) / (values.length - 1));
  // After a gap the line starts with a stroke of no length, so that a single value shows as a dot.
  const path = values.map((value, at) =>
    value === null
      ? ''
      : `${(values[at - 1] ?? null) === null ? 'M' : 'L'}${x(at)} ${16 - 14 * Math.min(1, value / top)}h0`,
  );
  return (
    <svg width={64} height={18} role="img" aria-label={`${label} over the last 30 minutes`}>
      <path
        d={path.join('')}
        fill="none"
        stroke={color}
        strokeWidth={1.5}
        strokeLinecap="round"
        strokeLinejoin="round"
      />
    </svg>
  );
}
