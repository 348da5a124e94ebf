/** Traffic of network interfaces. */
import type { Collector } from '../collector.ts';
import { read, readNumber } from '../files.ts';

const shared = ['bytes', 'packets', 'errs', 'drop', 'fifo'];
const columns = [
  ...[...shared, 'frame', 'compressed', 'multicast'].map((name) => `receive_${name}`),
  ...[...shared, 'colls', 'carrier', 'compressed'].map((name) => `transmit_${name}`),
];

export const netdev: Collector = ({ proc, sys, flags }) => {
  const isIncluded = flags.filter('collector.netdev.device');
  return (out) => {
    for (const [, device = '', text = ''] of read(`${proc}/net/dev`).matchAll(/^ *(\S+): *(.*)$/gm)) {
      if (!isIncluded(device)) continue;
      const set = (name: string, value: number): void =>
        out.set(`node_network_${name}_total`, `Interface statistic ${name}.`, value, { device });
      const values = text.split(/ +/);
      for (const [column, name] of columns.entries()) set(name, Number(values[column]));
      set('receive_nohandler', readNumber(`${sys}/class/net/${device}/statistics/rx_nohandler`));
    }
  };
};
