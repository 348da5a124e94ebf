/** Packet processing by CPU. */
import type { Collector } from '../collector.ts';
import { read, rows } from '../files.ts';

const columns = [
  [0, 'processed_total', 'Processed packets.'],
  [1, 'dropped_total', 'Dropped packets.'],
  [2, 'times_squeezed_total', 'Times packet processing ran out of budget.'],
  [8, 'cpu_collision_total', 'Collisions on the transmit lock.'],
  [9, 'received_rps_total', 'Wakeups by receive packet steering.'],
  [10, 'flow_limit_count_total', 'Times the flow limit was reached.'],
  [11, 'backlog_len', 'Packets in the backlog.'],
] as const;
const cpuColumn = 12;

export const softnet: Collector =
  ({ proc }) =>
  (out) => {
    for (const [index, row] of rows(read(`${proc}/net/softnet_stat`)).entries()) {
      const values = row.map((text) => Number.parseInt(text, 16));
      const cpu = String(values[cpuColumn] ?? index);
      for (const [column, name, help] of columns)
        out.set(`node_softnet_${name}`, help, values[column] ?? 0, { cpu });
    }
  };
