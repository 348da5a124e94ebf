/** SHOW GLOBAL VARIABLES. */
import { type Collector, labelsOf, parseValue, showGlobal } from './collector.ts';

export const globalVariables: Collector = async (query, out) => {
  const variables = await showGlobal(query, 'VARIABLES');
  for (const [name, text] of variables)
    out.set(`mysql_global_variables_${name}`, 'From SHOW GLOBAL VARIABLES.', parseValue(text));
  out.set(
    'mysql_version_info',
    'Server version.',
    1,
    labelsOf(variables, 'innodb_version', 'version', 'version_comment'),
  );
  const level = variables.get('transaction_isolation') ?? variables.get('tx_isolation');
  if (level) out.set('mysql_transaction_isolation', 'Transaction isolation level.', 1, { level });
  if (variables.get('wsrep_cluster_name')) {
    out.set(
      'mysql_galera_variables_info',
      'Galera cluster name.',
      1,
      labelsOf(variables, 'wsrep_cluster_name'),
    );
  }
  const [, size, unit = ''] =
    /gcache\.size = (\d+)([KMG]?);/.exec(variables.get('wsrep_provider_options') ?? '') ?? [];
  out.set(
    'mysql_galera_gcache_size_bytes',
    'Size of the Galera cache.',
    Number(size) * 1024 ** ['', 'K', 'M', 'G'].indexOf(unit),
  );
};
