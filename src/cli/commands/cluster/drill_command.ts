/** The options of `torchring cluster drill`. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { errorText, pause, systemClock } from '../../../lib/base/index.ts';
import { formatDuration, isValidLabelName, parseDuration } from '../../../lib/model/index.ts';
import type { Cli } from '../../command.ts';
import { addNames, httpConfigOption, urlOption } from '../../options.ts';

interface DrillValues {
  readonly url: readonly string[];
  readonly 'http.config.file'?: string;
  readonly duration?: number;
  readonly settle?: number;
  readonly discover: boolean;
  readonly notify?: boolean;
  readonly 'alert.label'?: Readonly<Record<string, string>>;
  readonly targets: string;
  readonly maxWriteOutage?: number;
  readonly maxScrapeGap?: number;
  readonly json?: boolean;
}

function duration(text: string): number {
  try {
    return parseDuration(text);
  } catch (error) {
    throw new InvalidArgumentError(`${errorText(error)}; write it like 30s or 5m.`);
  }
}

function addLabel(text: string, before: Readonly<Record<string, string>> = {}): Record<string, string> {
  const [, name = '', value = ''] = /^([^=]+)=(.+)$/s.exec(text) ?? [];
  if (!isValidLabelName(name)) throw new InvalidArgumentError('It must be NAME=VALUE.');
  return { ...before, [name]: value };
}

async function run(values: DrillValues, command: Command, cli: Cli): Promise<number> {
  const { drillDurationMsMax } = await import('../../../tools/drill/index.ts');
  const { drillAndReport, drillSettleMsDefault, withInterrupts } = await import('./drill.ts');
  const durationMs = values.duration ?? drillDurationMsMax;
  if (durationMs > drillDurationMsMax)
    command.error(`--duration is at most ${formatDuration(drillDurationMsMax)}`);
  return withInterrupts((end, hurry) =>
    drillAndReport(
      {
        urls: values.url.length > 0 ? values.url : [urlOption[2]],
        httpConfigFile: values['http.config.file'],
        discovers: values.discover,
        alert: { notify: values.notify === true, labels: values['alert.label'] ?? {} },
        targets: values.targets,
        settleMs: values.settle ?? drillSettleMsDefault,
        limits: { writeOutageMs: values.maxWriteOutage, scrapeGapMs: values.maxScrapeGap },
        json: values.json === true,
        hurry,
        async during(tell) {
          const until = values.duration === undefined ? 'with Ctrl-C' : `after ${formatDuration(durationMs)}`;
          tell(`Stop, kill or disconnect nodes now. The drill ends ${until}`);
          await pause(systemClock, durationMs, end.signal);
          end.abort();
        },
      },
      cli,
    ),
  );
}

export function registerDrill(cluster: Command, cli: Cli): void {
  cluster
    .command('drill')
    .description('Check samples, queries and alerts while you cause failures; exits with 3 if a check fails')
    .addOption(
      new Option('--url <url>', 'HTTP address of a node, or of a load balancer in front of all. Repeatable.')
        .argParser(addNames)
        .default([], urlOption[2]),
    )
    .option(...httpConfigOption)
    .option('--duration <duration>', 'End the drill after this long; default: at Ctrl-C.', duration)
    .option('--settle <duration>', 'How long to wait at the end for missing samples; default: 1m.', duration)
    .option('--no-discover', "Use only the given URLs, not the nodes' own addresses.")
    .option('--notify', 'Route the canary alert like any other, so that it reaches a receiver.')
    .option('--alert.label <name=value>', 'Additional label of the canary alert. Repeatable.', addLabel)
    .option('--targets <selector>', 'The "up" series on which scrape gaps are measured.', 'up')
    .option('--max-write-outage <duration>', 'Fail if a write waits longer than this.', duration)
    .option('--max-scrape-gap <duration>', 'Fail if two scrapes of a target are further apart.', duration)
    .option('--json', 'Print the result as JSON, and the progress to standard error.')
    .addHelpText(
      'after',
      '\nEvery node needs --web.enable-remote-write-receiver, and --alertmanager.config.file for the alert check.',
    )
    .action(async (values: DrillValues, command: Command) =>
      cli.setExitCode(await run(values, command, cli)),
    );
}
