/** CPU time and thermal throttling. */
import { existsSync } from 'node:fs';
import type { Exposition } from '../../exposition.ts';
import type { Collector } from '../collector.ts';
import { read, readNumber, readOptional } from '../files.ts';

const modes = ['user', 'nice', 'system', 'idle', 'iowait', 'irq', 'softirq', 'steal'];
const idleColumn = modes.indexOf('idle');
const ticksPerSecond = 100;
/** Idle time that falls by this much means that the CPU was hotplugged. */
const resetSeconds = 3;

function addThrottles(out: Exposition, path: string): void {
  if (!existsSync(`${path}/thermal_throttle`)) return;
  const socket = readOptional(`${path}/topology/physical_package_id`);
  const core = readOptional(`${path}/topology/core_id`);
  if (socket === undefined || core === undefined) return;
  const count = (kind: string): number => readNumber(`${path}/thermal_throttle/${kind}_throttle_count`);
  out.set('node_cpu_core_throttles_total', 'Times the core was throttled.', count('core'), {
    core,
    package: socket,
  });
  out.set('node_cpu_package_throttles_total', 'Times the package was throttled.', count('package'), {
    package: socket,
  });
}

export const cpu: Collector = ({ proc, sys, flags }) => {
  const previous = new Map<string, number[]>();
  return (out) => {
    for (const [, cpu = '', ticks = ''] of read(`${proc}/stat`).matchAll(/^cpu(\d+) +(.*)$/gm)) {
      const current = ticks.split(' ').map((text) => Number(text) / ticksPerSecond);
      const last = previous.get(cpu) ?? [];
      const isReset = (last[idleColumn] ?? 0) - (current[idleColumn] ?? 0) >= resetSeconds;
      // The kernel's counters can step back slightly, which rate() would take for a reset.
      const seconds = isReset ? current : current.map((value, column) => Math.max(value, last[column] ?? 0));
      previous.set(cpu, seconds);
      for (const [column, mode] of modes.entries()) {
        out.set('node_cpu_seconds_total', 'CPU time by mode.', seconds[column], { cpu, mode });
        if (column < 2 && flags.isOn('collector.cpu.guest')) {
          out.set(
            'node_cpu_guest_seconds_total',
            'CPU time spent in guests.',
            seconds[modes.length + column],
            { cpu, mode },
          );
        }
      }
      addThrottles(out, `${sys}/devices/system/cpu/cpu${cpu}`);
    }
  };
};
