/** The options of `torchring export`. */
import { type Command, Option } from 'commander';
import { exportSamples } from '../../../bulk/migrate/index.ts';
import { systemClock } from '../../../lib/base/index.ts';
import type { Cli } from '../../command.ts';
import { addSelectionOptions, type SelectionValues, selectionOf, withCluster } from './options.ts';

interface ExportValues extends SelectionValues {
  readonly format: 'openmetrics' | 'blocks';
  readonly output: string;
}

export function register(program: Command, cli: Cli): void {
  addSelectionOptions(
    program.command('export').description('Export samples as OpenMetrics text or Prometheus blocks'),
  )
    .addOption(
      new Option('--format <format>', 'Only blocks hold native histograms and staleness markers.')
        .choices(['openmetrics', 'blocks'])
        .default('openmetrics'),
    )
    .option('--output <path>', 'The file for text, or - for standard output; the directory for blocks.', '-')
    .action(async (values: ExportValues, command: Command) => {
      const { format, output: path } = values;
      if (format === 'blocks' && path === '-') command.error('--format=blocks requires --output=DIR');
      await withCluster(values, cli, async (client, progress) => {
        await exportSamples({ ...selectionOf(values), format, path }, client, progress, systemClock);
        return true;
      });
    });
}
