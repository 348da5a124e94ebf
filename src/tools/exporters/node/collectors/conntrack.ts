/** Netfilter connection tracking. */
import type { Collector } from '../collector.ts';
import { read, readNumber, readOptional, rows } from '../files.ts';

const columns = {
  found: 2,
  invalid: 4,
  ignore: 5,
  insert: 8,
  insert_failed: 9,
  drop: 10,
  early_drop: 11,
  search_restart: 16,
};

export const conntrack: Collector =
  ({ proc }) =>
  (out) => {
    const prefix = `${proc}/sys/net/netfilter/nf_conntrack`;
    out.set('node_nf_conntrack_entries', 'Tracked connections.', Number(read(`${prefix}_count`)));
    out.set('node_nf_conntrack_entries_limit', 'Size of the connection table.', readNumber(`${prefix}_max`));
    const cpus = rows(readOptional(`${proc}/net/stat/nf_conntrack`)).slice(1);
    if (cpus.length === 0) return;
    for (const [name, column] of Object.entries(columns)) {
      const total = cpus.reduce((sum, row) => sum + Number.parseInt(row[column] ?? '0', 16), 0);
      out.set(`node_nf_conntrack_stat_${name}`, `Connection tracking statistic ${name}.`, total);
    }
  };
