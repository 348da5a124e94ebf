/** ARP table entries by device. */
import type { Collector } from '../collector.ts';
import { read, rows } from '../files.ts';

export const arp: Collector = ({ proc, flags }) => {
  const isIncluded = flags.filter('collector.arp.device');
  return (out) => {
    for (const [device, entries] of Map.groupBy(
      rows(read(`${proc}/net/arp`)).slice(1),
      (row) => row.at(-1) ?? '',
    )) {
      if (isIncluded(device))
        out.set('node_arp_entries', 'Entries in the ARP table.', entries.length, { device });
    }
  };
};
