/** `torchring alertmanager test-receiver`: sends a test notification from this machine, without a running node. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { loadAlertmanagerConfig, sendTestNotification } from '../../alerts/alertmanager/index.ts';
import { errorText, silentLogger, systemClock } from '../../lib/base/index.ts';
import { Labels, parseDuration } from '../../lib/model/index.ts';
import { diskFiles } from '../../node/index.ts';
import { type Cli, type CliOutput, usageExitCode } from '../command.ts';
import { basePortDefault } from '../options.ts';
import { registerTeamCommands } from './team_config.ts';

type Pairs = Readonly<Record<string, string>>;

interface TestValues {
  readonly 'alertmanager.config.file': string;
  readonly 'config.file'?: string;
  readonly 'web.externalUrl': string;
  readonly label?: Pairs;
  readonly annotation?: Pairs;
  readonly resolved?: boolean;
  readonly timeout: number;
}

const timeoutMsMax = 3_600_000;
const defaultLabels = { alertname: 'TorchringTest' };
const defaultAnnotations = {
  summary: 'Test notification from Torchring',
  description: 'Sent by torchring alertmanager test-receiver. No action is needed.',
};

export function register(program: Command, cli: Cli): void {
  const parent = program.command('alertmanager').description('Tools for the built-in Alertmanager');
  registerTeamCommands(parent, cli);
  parent
    .command('test-receiver')
    .description("Send a test notification and print each service's response; exits with 1 if one fails")
    .argument('<name>', 'name of the receiver')
    .addOption(
      new Option('--alertmanager.config.file <path>', 'Alertmanager configuration file.')
        .env('TORCHRING_ALERTMANAGER_CONFIG_FILE')
        .default('alertmanager.yml'),
    )
    .option('--config.file <path>', "The same, under amtool's name.")
    .option('--label <name=value>', 'Label of the test alert. Repeatable.', addPair)
    .option('--annotation <name=value>', 'Annotation of the test alert. Repeatable.', addPair)
    .option('--resolved', 'Resolve the incident that a test with the same labels opened.')
    .addOption(
      new Option('--web.external-url <url>', 'Base URL of links in the notification.')
        .env('TORCHRING_WEB_EXTERNAL_URL')
        .default(`http://localhost:${basePortDefault}`),
    )
    .addOption(
      new Option('--timeout <duration>', 'Maximum time to wait for the services.')
        .argParser(parseTimeout)
        .default(30_000, '30s'),
    )
    .action(async (name: string, values: TestValues) => {
      try {
        cli.setExitCode(await testReceiver(name, values, cli));
      } catch (error) {
        cli.error(`torchring: ${errorText(error)}\n`);
        cli.setExitCode(usageExitCode);
      }
    });
}

function addPair(text: string, before: Pairs = {}): Pairs {
  const at = text.indexOf('=');
  if (at < 1) throw new InvalidArgumentError('It must have the form name=value.');
  return { ...before, [text.slice(0, at)]: text.slice(at + 1) };
}

function parseTimeout(text: string): number {
  try {
    const timeoutMs = parseDuration(text);
    if (timeoutMs <= 0 || timeoutMs > timeoutMsMax) throw new Error('It must be between 1ms and 1h.');
    return timeoutMs;
  } catch (error) {
    throw new InvalidArgumentError(errorText(error));
  }
}

/** A response must not control the terminal. */
const indented = (text: string): string =>
  `  ${text.replace(/(?!\n)\p{Cc}/gu, ' ').replaceAll('\n', '\n  ')}\n`;

async function testReceiver(name: string, values: TestValues, output: CliOutput): Promise<number> {
  const file = values['config.file'] ?? values['alertmanager.config.file'];
  const { config } = await loadAlertmanagerConfig({ file }, diskFiles);
  const receiver = config.receivers.find((each) => each.name === name);
  if (receiver === undefined) {
    throw new Error(
      `${file} has no receiver "${name}"; its receivers are: ${config.receivers.map((each) => each.name).join(', ')}`,
    );
  }
  const results = sendTestNotification(config, receiver, {
    labels: Labels.fromRecord({ ...defaultLabels, ...values.label }),
    annotations: { ...defaultAnnotations, ...values.annotation },
    resolved: values.resolved === true,
    externalUrl: values['web.externalUrl'],
    clock: systemClock,
    log: silentLogger,
    signal: AbortSignal.timeout(values.timeout),
  });
  if (results.length === 0) throw new Error(`receiver "${name}" has no integrations, so it sends nothing`);
  const exitCodes = results.map(async (result) => {
    const { name: integration, responses, error } = await result;
    const details = responses.map(indented).join('');
    if (error === undefined) output.out(`${integration}: SUCCESS\n${details}`);
    else output.error(`${integration}: FAILED\n${details}${indented(error)}`);
    return error === undefined ? 0 : 1;
  });
  return Math.max(...(await Promise.all(exitCodes)));
}
