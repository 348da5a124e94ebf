/** Thermal zones and cooling devices. */
import type { Collector } from '../collector.ts';
import { list, readOptional, readSensor } from '../files.ts';

export const thermalZone: Collector =
  ({ sys }) =>
  async (out) => {
    for (const entry of list(`${sys}/class/thermal`, /^(thermal_zone|cooling_device)\d+$/)) {
      const path = `${sys}/class/thermal/${entry}`;
      const id = entry.replace(/\D+/, '');
      const type = readOptional(`${path}/type`) ?? '';
      const value = async (file: string): Promise<number> => Number(await readSensor(`${path}/${file}`));
      if (entry.startsWith('thermal')) {
        out.set('node_thermal_zone_temp', 'Temperature in Celsius.', (await value('temp')) / 1000, {
          type,
          zone: id,
        });
      } else {
        out.set('node_cooling_device_cur_state', 'Current throttle state.', await value('cur_state'), {
          name: id,
          type,
        });
        out.set('node_cooling_device_max_state', 'Highest throttle state.', await value('max_state'), {
          name: id,
          type,
        });
      }
    }
  };
