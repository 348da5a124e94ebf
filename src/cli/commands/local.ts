/** The options of `torchring local`. */
import type { Command } from 'commander';
import type { Cli } from '../command.ts';
import { runLocal } from '../local_command.ts';
import { basePortDefault, wholeNumber } from '../options.ts';

const localNodesDefault = 3;
const localNodesMax = 20;
const portMax = 65_535;

interface LocalValues {
  readonly nodes: number;
  readonly basePort: number;
  readonly data: string;
  readonly 'config.file'?: string;
  readonly 'alertmanager.config.file'?: string;
}

export function register(program: Command, cli: Cli, run: typeof runLocal = runLocal): void {
  program
    .command('local')
    .description('Run a whole cluster on this machine, to try it')
    .option('--nodes <n>', 'Number of nodes.', wholeNumber(1, localNodesMax), localNodesDefault)
    .option(
      '--base-port <port>',
      'HTTP port of the first node; the next nodes follow a hundred apart.',
      wholeNumber(1, portMax),
      basePortDefault,
    )
    .option('--data <dir>', 'Directory for data and logs.', 'data')
    .option('--config.file <path>', 'Prometheus configuration file; default: the cluster scrapes itself.')
    .option('--alertmanager.config.file <path>', 'Alertmanager configuration file.')
    .argument('[node-flags...]', 'after --: further flags of "torchring node", given to every node')
    .action(async (extraArguments: readonly string[], values: LocalValues) => {
      const options = {
        nodes: values.nodes,
        basePort: values.basePort,
        dataPath: values.data,
        configFile: values['config.file'],
        alertmanagerConfigFile: values['alertmanager.config.file'],
        extraArguments,
      };
      cli.setExitCode(await run(options));
    });
}
