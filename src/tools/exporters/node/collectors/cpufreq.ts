/** CPU frequencies and governors. */
import { existsSync } from 'node:fs';
import type { Collector } from '../collector.ts';
import { list, readNumber, readOptional, readSensor, rows } from '../files.ts';

const files = {
  frequency: 'cpuinfo_cur_freq',
  frequency_avg: 'cpuinfo_avg_freq',
  frequency_min: 'cpuinfo_min_freq',
  frequency_max: 'cpuinfo_max_freq',
  scaling_frequency: 'scaling_cur_freq',
  scaling_frequency_min: 'scaling_min_freq',
  scaling_frequency_max: 'scaling_max_freq',
};

export const cpufreq: Collector =
  ({ sys }) =>
  async (out) => {
    const collect = async (entry: string): Promise<void> => {
      const path = `${sys}/devices/system/cpu/${entry}/cpufreq`;
      if (!existsSync(path)) return;
      const cpu = entry.slice('cpu'.length);
      for (const [name, file] of Object.entries(files)) {
        // Some kernels measure the current frequency for several milliseconds.
        const kilohertz = file.includes('_cur_')
          ? await readSensor(`${path}/${file}`)
          : readNumber(`${path}/${file}`);
        out.set(`node_cpu_${name}_hertz`, `CPU frequency from ${file}.`, Number(kilohertz) * 1000, { cpu });
      }
      const active = readOptional(`${path}/scaling_governor`);
      for (const governor of rows(readOptional(`${path}/scaling_available_governors`)).flat()) {
        out.set('node_cpu_scaling_governor', 'Whether the governor is active.', Number(governor === active), {
          cpu,
          governor,
        });
      }
    };
    await Promise.all(list(`${sys}/devices/system/cpu`, /^cpu\d+$/).map(collect));
  };
