/** The status of each replication channel. */
import { type Collector, metricName, parseValue, type Query, type Row } from './collector.ts';

/** MariaDB, MySQL before 8.4, and MySQL since then each have their own statement. */
function readChannels(query: Query): Promise<Row[]> {
  const fallBackTo = (sql: string) => (error: { code?: string }) =>
    error.code === 'ER_PARSE_ERROR' ? query(sql) : Promise.reject(error);
  return query('SHOW ALL SLAVES STATUS')
    .catch(fallBackTo('SHOW SLAVE STATUS'))
    .catch(fallBackTo('SHOW REPLICA STATUS'));
}

export const slaveStatus: Collector = async (query, out) => {
  for (const row of await readChannels(query)) {
    const labels = {
      channel_name: row['channel_name'] ?? '',
      connection_name: row['connection_name'] ?? '',
      master_host: row['master_host'] ?? row['source_host'] ?? '',
      master_uuid: row['master_uuid'] ?? row['source_uuid'] ?? '',
    };
    for (const [column, text] of Object.entries(row)) {
      const name = `mysql_slave_status_${metricName(column)}`;
      const value = parseValue(text);
      if (value !== undefined) out.setUntyped(name, 'From the replica status.', value, labels);
      if (column !== 'gtid_io_pos' && column !== 'gtid_slave_pos') continue;
      for (const [, domain = '', server = '', sequence] of text.matchAll(/(\d+)-(\d+)-(\d+)/g)) {
        out.set(name, 'GTID sequence number.', Number(sequence), {
          ...labels,
          domain_id: domain,
          server_id: server,
        });
      }
    }
  }
};
