/** Memory held by queued UDP datagrams. */
import type { Collector } from '../collector.ts';
import { read, readOptional, rows } from '../files.ts';

export const udpQueues: Collector =
  ({ proc }) =>
  (out) => {
    const tables = { v4: read(`${proc}/net/udp`), v6: readOptional(`${proc}/net/udp6`) };
    for (const [ip, table] of Object.entries(tables)) {
      if (table === undefined) continue;
      const sockets = rows(table).slice(1);
      for (const [index, queue] of ['tx', 'rx'].entries()) {
        const bytes = sockets.reduce(
          (sum, row) => sum + Number.parseInt(row[4]?.split(':')[index] ?? '0', 16),
          0,
        );
        out.set('node_udp_queues', 'Bytes in UDP queues.', bytes, { ip, queue });
      }
    }
  };
