/** `torchring stack`: writes the values that switch kube-prometheus-stack to Torchring, or a trial. It contacts no server. */
import type { Command } from 'commander';
import { errorText } from '../../../lib/base/index.ts';
import type { Cli } from '../../command.ts';
import { wholeNumber } from '../../options.ts';
import type { NodeSettings } from './container.ts';
import { obstacles, rolloutAlerts, warnings } from './findings.ts';
import { type Inputs, onlyObject, readInputs, yamlOf } from './inputs.ts';
import { type Stack, stackOf } from './stack.ts';
import { trialOf } from './trial.ts';
import { secretName, switchValues } from './values.ts';

interface Values {
  readonly image: string;
  readonly 'takeOver.config.file'?: string;
  readonly replicas?: number;
}

const header = '# Written by "torchring stack values". Pass this file to Helm after your own values.\n';

function preparations({ metadata, values, hasSwitched }: Stack): string {
  const namespace = metadata.string('namespace') ?? 'default';
  const alertmanager = values.object('alertmanager');
  const prefix = alertmanager.object('alertmanagerSpec').string('routePrefix')?.replace(/\/$/, '') ?? '';
  const amtool =
    alertmanager.boolean('enabled') === false
      ? 'amtool'
      : `kubectl -n ${namespace} exec service/alertmanager-operated -- amtool --alertmanager.url=http://localhost:9093${prefix}`;
  const silence = `silence the stack's alerts about a slow rollout:
  ${amtool} silence add --duration=4h --author=torchring --comment=Rollout namespace=${namespace} 'alertname=~"${rolloutAlerts}"'
`;
  if (hasSwitched) return `Before the upgrade, ${silence}`;
  return `Before the upgrade, ${silence}Also create the cluster secret:
  kubectl -n ${namespace} create secret generic ${secretName} --from-literal=secret="$(openssl rand -hex 32)"
`;
}

function writeValues(inputs: Inputs, settings: NodeSettings, given: Values, cli: Cli): void {
  const stack = stackOf(inputs);
  const { hasSwitched, replicas: running } = stack;
  const replicas = given.replicas ?? (hasSwitched ? running : running + 2);
  const found = obstacles(stack);
  if (!hasSwitched && replicas <= running)
    found.push(`--replicas must be above ${running}, because a new pod imports before any Prometheus stops`);
  if (found.length > 0)
    throw new Error(`the switch would fail:${found.map((text) => `\n- ${text}`).join('')}`);
  cli.out(header + yamlOf(switchValues(stack, settings, replicas)));
  if (!hasSwitched) for (const text of warnings(stack, replicas)) cli.error(`Warning: ${text}\n`);
  cli.error(preparations(stack));
}

export function register(program: Command, cli: Cli): void {
  const parent = program.command('stack').description('Prepare the switch from kube-prometheus-stack');
  const subcommand = (name: string, files: string, write: typeof writeValues): Command =>
    parent
      .command(name)
      .argument('[files...]', `${files}; "-" or none for standard input`)
      .requiredOption('--image <name>', "Torchring's image in your registry.")
      .option(
        '--take-over.config.file <path>',
        'Path in the pod of the TLS settings and credentials with which the nodes read Prometheus.',
      )
      .action(async (names: string[], given: Values) => {
        try {
          const settings = { image: given.image, takeOverConfigFile: given['takeOver.config.file'] };
          write(await readInputs(names.length > 0 ? names : ['-']), settings, given, cli);
        } catch (error) {
          cli.error(`torchring: ${errorText(error)}\n`);
          cli.setExitCode(1);
        }
      });
  subcommand('values', 'the Prometheus object and your Helm values', writeValues)
    .description('Write the Helm values for the switch, and name what would fail or page')
    .option(
      '--replicas <number>',
      'Pods for each shard; default: two more than Prometheus has, or as many as run Torchring.',
      wholeNumber(3, 1000),
    );
  subcommand('trial', "Prometheus' StatefulSet", (inputs, settings) =>
    cli.out(yamlOf(trialOf(onlyObject(inputs, 'StatefulSet'), settings))),
  ).description('Write a StatefulSet that runs Torchring beside Prometheus, and sends nothing');
}
