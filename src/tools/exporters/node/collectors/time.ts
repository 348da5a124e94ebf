/** The system time, its zone and the clock sources. */
import { resolve } from 'node:path';
import type { Collector } from '../collector.ts';
import { list, readOptional, rows } from '../files.ts';

/** Zone abbreviations by UTC offset in seconds, from the POSIX rule that ends a zoneinfo file. */
function zoneNames(): Map<number, string> {
  const zone = process.env['TZ']?.replace(/^:/, '') ?? '/etc/localtime';
  const rule = readOptional(resolve('/usr/share/zoneinfo', zone))?.split('\n').at(-1) ?? 'UTC0';
  const names = new Map<number, string>();
  let offset = 0;
  for (const [, name = '', minus, hours, minutes = 0] of rule
    .replace(/,.*/, '')
    .matchAll(/([A-Za-z]+|<.*?>)(?:(-?)(\d+)(?::(\d+))?)?/g)) {
    offset =
      hours === undefined ? offset + 3600 : (minus ? 60 : -60) * (Number(hours) * 60 + Number(minutes));
    names.set(offset, name.replace(/[<>]/g, ''));
  }
  return names;
}

export const time: Collector = ({ sys }) => {
  const zones = zoneNames();
  const sources = `${sys}/devices/system/clocksource`;
  return (out) => {
    const now = new Date();
    const offset = -60 * now.getTimezoneOffset();
    out.set('node_time_seconds', 'System time, in Unix time.', now.getTime() / 1000);
    out.set('node_time_zone_offset_seconds', 'Offset from UTC.', offset, {
      time_zone: zones.get(offset) ?? 'Local',
    });
    for (const entry of list(sources, /^clocksource\d+$/)) {
      const device = entry.replace(/\D+/, '');
      for (const kind of ['available', 'current']) {
        for (const clocksource of rows(readOptional(`${sources}/${entry}/${kind}_clocksource`)).flat()) {
          out.set(`node_time_clocksource_${kind}_info`, `The ${kind} clock sources.`, 1, {
            clocksource,
            device,
          });
        }
      }
    }
  };
};
