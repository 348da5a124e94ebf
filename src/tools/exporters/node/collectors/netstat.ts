/** Statistics of the network protocols. */
import type { Collector } from '../collector.ts';
import { read, readOptional, rows } from '../files.ts';

export const netstat: Collector = ({ proc, flags }) => {
  const isIncluded = flags.pattern('collector.netstat.fields');
  return (out) => {
    const set = (name: string, value: string | undefined): void => {
      if (isIncluded(name))
        out.setUntyped(`node_netstat_${name}`, `Protocol statistic ${name}.`, Number(value));
    };
    const tables = `${read(`${proc}/net/netstat`)}\n${read(`${proc}/net/snmp`)}`;
    for (const [, protocol, names = '', text = ''] of tables.matchAll(/^(\w+): (.*)\n\1: (.*)$/gm)) {
      const values = text.split(' ');
      for (const [column, name] of names.split(' ').entries()) set(`${protocol}_${name}`, values[column]);
    }
    for (const [name = '', value] of rows(readOptional(`${proc}/net/snmp6`)))
      set(name.replace('6', '6_'), value);
  };
};
