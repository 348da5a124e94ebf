/** SHOW GLOBAL STATUS. */
import type { Exposition } from '../exposition.ts';
import { type Collector, labelsOf, parseValue, showGlobal } from './collector.ts';

/** Variables that share a family. The first match applies, and its group is the label's value. */
const groups: readonly (readonly [RegExp, family: string, label: string, help: string])[] = [
  [/^com_(.*)/, 'commands_total', 'command', 'Executed commands.'],
  [/^handler_(.*)/, 'handlers_total', 'handler', 'Handler calls.'],
  [/^connection_errors_(.*)/, 'connection_errors_total', 'error', 'Connection errors.'],
  [/^innodb_buffer_pool_pages_(data|free|misc|old)$/, 'buffer_pool_pages', 'state', 'Buffer pool pages.'],
  [/^innodb_buffer_pool_pages_dirty$/, 'buffer_pool_dirty_pages', '', 'Dirty buffer pool pages.'],
  [/^innodb_buffer_pool_pages_(.*)/, 'buffer_pool_page_changes_total', 'operation', 'Page state changes.'],
  [/^innodb_rows_(.*)/, 'innodb_row_ops_total', 'operation', 'InnoDB row operations.'],
  [/^performance_schema_(.*)/, 'performance_schema_lost_total', 'instrumentation', 'Lost instrumentation.'],
];

function addGalera(status: ReadonlyMap<string, string>, out: Exposition): void {
  if (status.get('wsrep_local_state_uuid')) {
    out.set(
      'mysql_galera_status_info',
      'Galera state.',
      1,
      labelsOf(status, 'wsrep_local_state_uuid', 'wsrep_cluster_state_uuid', 'wsrep_provider_version'),
    );
  }
  const latency = status.get('wsrep_evs_repl_latency')?.split('/').map(parseValue) ?? [];
  for (const [index, name] of [
    'min_seconds',
    'avg_seconds',
    'max_seconds',
    'stdev',
    'sample_size',
  ].entries()) {
    out.set(`mysql_galera_evs_repl_latency_${name}`, 'Galera group communication latency.', latency[index]);
  }
}

export const globalStatus: Collector = async (query, out) => {
  const status = await showGlobal(query, 'STATUS');
  for (const [name, text] of status) {
    const value = parseValue(text);
    if (value === undefined || name === 'innodb_buffer_pool_pages_total') continue;
    const group = groups.find((one) => one[0].test(name));
    if (group === undefined) {
      out.setUntyped(`mysql_global_status_${name}`, 'From SHOW GLOBAL STATUS.', value);
      continue;
    }
    const [pattern, family, label, help] = group;
    out.set(
      `mysql_global_status_${family}`,
      help,
      value,
      label === '' ? {} : { [label]: name.replace(pattern, '$1') },
    );
  }
  addGalera(status, out);
};
