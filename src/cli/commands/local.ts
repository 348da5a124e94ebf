/** The options of `torchring local`. */
import { type Command, InvalidArgumentError } from 'commander';
import type { Cli } from '../command.ts';
import { allFaults, type Fault } from '../local/faults.ts';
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
  readonly shadow?: true;
  readonly drill?: true | readonly Fault[];
}

function faultList(text: string): Fault[] {
  return text.split(',').map((name) => {
    const fault = allFaults.find((known) => known === name);
    if (fault === undefined) throw new InvalidArgumentError(`The faults are ${allFaults.join(', ')}.`);
    return fault;
  });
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
    .option('--shadow', 'Start every node in shadow mode, in which it sends nothing out.')
    .option(
      '--drill [faults]',
      `Run a drill on a throwaway cluster, injecting these faults in turn; default: ${allFaults.join(',')}.`,
      faultList,
    )
    .argument('[node-flags...]', 'after --: further flags of "torchring node", given to every node')
    .action(async (extraArguments: readonly string[], values: LocalValues, command: Command) => {
      const options = {
        nodes: values.nodes,
        basePort: values.basePort,
        dataPath: values.data,
        configFile: values['config.file'],
        alertmanagerConfigFile: values['alertmanager.config.file'],
        extraArguments: values.shadow ? [...extraArguments, '--shadow'] : extraArguments,
      };
      if (values.drill === undefined) return cli.setExitCode(await run(options));
      const { runLocalDrill } = await import('../local/drill.ts');
      const dataPath = command.getOptionValueSource('data') === 'default' ? undefined : values.data;
      const faults = values.drill === true ? allFaults : values.drill;
      cli.setExitCode(await runLocalDrill({ ...options, dataPath, faults }, cli));
    });
}
