/** The subcommands and options of `torchring import`. */
import { homedir } from 'node:os';
import { join } from 'node:path';
import { type Command, InvalidArgumentError } from 'commander';
import { importSamples, readServerSettings } from '../../../bulk/migrate/index.ts';
import { systemClock } from '../../../lib/base/index.ts';
import { version } from '../../../node/index.ts';
import type { Cli } from '../../command.ts';
import { addS3Options, type LocationValues, s3OptionsOf } from '../backup/options.ts';
import { addSelectionOptions, type SelectionValues, selectionOf, withCluster } from './options.ts';

type Pairs = readonly (readonly [string, string])[];

interface ImportValues extends SelectionValues, LocationValues {
  readonly label?: Pairs;
  readonly replicaLabel?: readonly string[];
  readonly normalizeLeQuantile?: boolean;
  readonly dryRun?: boolean;
  readonly 'source.config.file'?: string;
  readonly 'source.concurrency'?: number;
  readonly keepExternalLabels?: boolean;
}

const sources = [
  [
    'prometheus',
    'Import the blocks and the WAL of Prometheus 2.x or 3.x, or the blocks of Thanos or Mimir',
    '<dir>',
    'a data directory, a snapshot, a block, or an s3://, gs:// or azblob:// URL; it is only read',
  ],
  [
    'openmetrics',
    'Import an OpenMetrics text file with timestamps',
    '<file>',
    'a file, gzipped if it ends in .gz, or - for standard input',
  ],
  [
    'remote-read',
    'Import from a running Prometheus, Mimir or Grafana Cloud, by remote read',
    '<source-url>',
    'what precedes /api/v1/, such as http://prometheus:9090 or http://mimir:8080/prometheus',
  ],
  [
    'victoriametrics',
    'Import from a running VictoriaMetrics',
    '<source-url>',
    'such as http://victoria:8428, or http://vmselect:8481/select/TENANT/prometheus for a cluster',
  ],
  [
    'query',
    'Import from Thanos, or any server with the query API; staleness markers are lost',
    '<source-url>',
    'what precedes /api/v1/, such as http://thanos-query:10902',
  ],
] as const;

const concurrencyMax = 16;

export function register(program: Command, cli: Cli): void {
  const parent = program.command('import').description('Import history into a running cluster');
  for (const [format, description, argument, meaning] of sources) {
    const command = parent.command(format).description(description).argument(argument, meaning);
    addSelectionOptions(command);
    if (format === 'prometheus') {
      addS3Options(command).option(
        '--replica-label <name>',
        'Merge the series that differ only in this label into one without it. Repeatable.',
        addReplicaLabel,
      );
    }
    const isServer = argument === '<source-url>';
    if (isServer) addServerOptions(command, format === 'remote-read');
    command
      .option(
        '--label <name=value>',
        'Set this label on every series; an empty value removes it. Repeatable.',
        addLabel,
      )
      .option(
        '--normalize-le-quantile',
        'Spell le and quantile values as Prometheus 3 does: "1" becomes "1.0".',
      )
      .option('--dry-run', 'Report what would be imported, and write nothing.')
      .action((path: string, values: ImportValues) =>
        withCluster(values, cli, (client, progress) => {
          const {
            label: labels = [],
            replicaLabel: replicaLabels = [],
            normalizeLeQuantile: normalizes = false,
            dryRun: isDryRun = false,
          } = values;
          const print = (line: string): void => {
            progress.clear();
            cli.out(`${line}\n`);
          };
          return importSamples(
            {
              ...selectionOf(values),
              format,
              path,
              server: isServer ? serverOf(values) : undefined,
              s3: s3OptionsOf(values),
              labels,
              replicaLabels,
              normalizes,
              isDryRun,
              stateDirectory: stateDirectory(),
            },
            { client, progress, print, clock: systemClock },
          );
        }),
      );
  }
}

function addServerOptions(command: Command, addsExternalLabels: boolean): void {
  command
    .option(
      '--source.config.file <path>',
      'Credentials and TLS for the source: the fields of --http.config.file, and headers and sigv4 as in remote_write.',
    )
    .option(
      '--source.concurrency <count>',
      'Maximum number of concurrent requests to the source.',
      parseConcurrency,
      2,
    );
  if (addsExternalLabels)
    command.option(
      '--keep-external-labels',
      'Keep the external labels that Prometheus adds to every series.',
    );
}

function serverOf(values: ImportValues): Parameters<typeof importSamples>[0]['server'] {
  return {
    version,
    settings: readServerSettings(values['source.config.file']),
    requestsMax: values['source.concurrency'],
    keepsExternalLabels: values.keepExternalLabels,
  };
}

function parseConcurrency(text: string): number {
  const count = Number(text);
  if (Number.isInteger(count) && count >= 1 && count <= concurrencyMax) return count;
  throw new InvalidArgumentError(`It must be a whole number from 1 to ${concurrencyMax}.`);
}

function stateDirectory(): string {
  const { XDG_STATE_HOME: stateHome } = process.env;
  return join(stateHome || join(homedir(), '.local', 'state'), 'torchring');
}

function addReplicaLabel(name: string, before: readonly string[] = []): readonly string[] {
  if (name === '' || name === '__name__' || name.includes('='))
    throw new InvalidArgumentError('It must be the name of a label, such as replica.');
  return [...before, name];
}

function addLabel(text: string, before: Pairs = []): Pairs {
  const at = text.indexOf('=');
  if (at < 1) throw new InvalidArgumentError('It must be name=value.');
  const name = text.slice(0, at);
  if (name === '__name__') throw new InvalidArgumentError('The metric name cannot be set.');
  return [...before, [name, text.slice(at + 1).replace(/^"(.*)"$/s, '$1')]];
}
