/** InnoDB's compression tables in information_schema. */
import type { Collector, Row } from './collector.ts';

function tableCollector(table: string, columns: Row, labelsOf: (row: Row) => Row): Collector {
  return async (query, out) => {
    for (const row of await query(`SELECT * FROM information_schema.${table}`)) {
      for (const [column, suffix] of Object.entries(columns)) {
        const value = Number(row[column]) / (column === 'relocation_time' ? 1000 : 1);
        out.set(
          `mysql_info_schema_${table}_${column}${suffix}`,
          `Column ${column} of ${table}.`,
          value,
          labelsOf(row),
        );
      }
    }
  };
}

const count = '_total';
const time = '_seconds_total';

export const innodbCmp: Collector = tableCollector(
  'innodb_cmp',
  {
    compress_ops: count,
    compress_ops_ok: count,
    compress_time: time,
    uncompress_ops: count,
    uncompress_time: time,
  },
  (row) => ({ page_size: row['page_size'] ?? '' }),
);

export const innodbCmpmem: Collector = tableCollector(
  'innodb_cmpmem',
  { pages_used: count, pages_free: count, relocation_ops: count, relocation_time: time },
  (row) => ({ buffer_pool: row['buffer_pool_instance'] ?? '', page_size: row['page_size'] ?? '' }),
);
