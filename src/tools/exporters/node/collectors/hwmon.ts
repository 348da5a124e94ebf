/** Hardware sensors: temperatures, fans, voltages and power. */
import { existsSync, readdirSync, realpathSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import type { Exposition, LabelValues } from '../../exposition.ts';
import type { Collector } from '../collector.ts';
import { list, readOptional, readSensor } from '../files.ts';

const sensorFile =
  /^(vrm|beep_enable|update_interval|in|cpu|fan|pwm|temp|curr|power|energy|humidity|intrusion|freq)(\d*)(?:_(\w+))?$/;

/** The first rule that matches `type_property` gives the name's suffix and the scale. */
const units: readonly (readonly [RegExp, string, number])[] = [
  [/^[a-z]+_(fault|alarm)$/, '', 1],
  [/^[a-z]+_beep$/, '_enabled', 1],
  [/^update_interval_/, '_seconds', 1e-3],
  [/^(in|cpu)_/, '_volts', 1e-3],
  [/^temp_(?!type$)/, '_celsius', 1e-3],
  [/^curr_/, '_amps', 1e-3],
  [/^energy_/, '_joule_total', 1e-6],
  [/^power_accuracy$|^humidity_/, '', 1e-6],
  [/^power_average_interval/, '_seconds', 1e-3],
  [/^power_/, '_watt', 1e-6],
  [/^fan_(input|min|max|target)$/, '_rpm', 1],
];
const renamed: LabelValues = { beep_enable: 'beep_enabled', vrm: 'voltage_regulator_version' };

const clean = (text: string): string =>
  text
    .toLowerCase()
    .replace(/[^a-z0-9:_]/g, '_')
    .replace(/^_+|_+$/g, '');

/** The device's path is stable across reboots, while hwmon numbers are not. */
function deviceName(path: string): string {
  if (!existsSync(`${path}/device`)) return '';
  const device = realpathSync(`${path}/device`);
  return `${clean(basename(dirname(device)))}_${clean(basename(device))}`;
}

async function addSensors(
  out: Exposition,
  path: string,
  chip: string,
  isIncluded: (name: string) => boolean,
): Promise<void> {
  const files = list(path, sensorFile);
  for (const file of files) {
    const [, type = '', number = '', property = ''] = sensorFile.exec(file) ?? [];
    const labels = { chip, sensor: type + Number(number) };
    const text = isIncluded(`${chip};${labels.sensor}`) ? await readSensor(`${path}/${file}`) : undefined;
    if (text === undefined) continue;
    if (property === 'label') {
      out.set('node_hwmon_sensor_label', 'Label of the sensor.', 1, { ...labels, label: text });
    } else if (type === 'freq' && property === 'input') {
      const label = readOptional(`${path}/freq${number}_label`);
      if (label)
        out.set('node_hwmon_freq_freq_mhz', 'Clock frequency.', Number(text) / 1e6, {
          chip,
          sensor: clean(label),
        });
    } else {
      const [, suffix = '', scale = 1] = units.find(([pattern]) => pattern.test(`${type}_${property}`)) ?? [];
      const isMain = property === '' || (property === 'input' && !files.includes(type + number));
      const name = renamed[type] ?? (isMain ? type : `${type}_${clean(property)}`);
      out.set(`node_hwmon_${name}${suffix}`, `Hardware sensor value ${name}.`, Number(text) * scale, labels);
    }
  }
}

export const hwmon: Collector = ({ sys, flags }) => {
  const hasChip = flags.filter('collector.hwmon.chip');
  const hasSensor = flags.filter('collector.hwmon.sensor');
  return async (out) => {
    for (const entry of readdirSync(`${sys}/class/hwmon`)) {
      const path = `${sys}/class/hwmon/${entry}`;
      const name = clean(readOptional(`${path}/name`) ?? '');
      const chip = deviceName(path) || name || entry;
      if (!hasChip(chip)) continue;
      if (name !== '') out.set('node_hwmon_chip_names', 'Name of the chip.', 1, { chip, chip_name: name });
      await addSensors(out, path, chip, hasSensor);
      await addSensors(out, `${path}/device`, chip, hasSensor);
    }
  };
};
