/** What `torchring local` sets up without a configuration, so that every page of the UI has something to show. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { errorText } from '../../../lib/base/index.ts';
import { type LocalNode, type LocalOptions, selfScrapeConfig } from './layout.ts';

const shippedRules = ['hosts', 'torchring'].map((name) =>
  fileURLToPath(new URL(`../../../../deploy/rules/${name}.yml`, import.meta.url)),
);

const header = '# Written by "torchring local" at each start.';

const demoRules = `${header}
groups:
  - name: demonstration
    rules:
      - alert: Demonstration
        expr: vector(1)
        labels: { severity: info }
        annotations:
          summary: This alert is a demonstration. It always fires, and nothing is wrong.
          description: Try silencing it. Its notifications go to the "torchring local" process, which discards them.
`;

const alertmanagerConfig = (port: number): string => `${header} No notification leaves this machine.
route:
  receiver: discard
  group_by: [alertname]
  group_wait: 1s
  group_interval: 1m
  routes:
    - matchers: [severity="critical"]
      receiver: discard
      repeat_interval: 1h

receivers:
  - name: discard
    webhook_configs:
      - url: http://127.0.0.1:${port}/
`;

/** Accepts webhooks on a free loopback port for as long as this process runs, and returns the port. */
async function startReceiver(): Promise<number> {
  const server = process.getBuiltinModule('node:http').createServer((request, response) => {
    request.resume().once('end', () => response.setHeader('connection', 'close').end());
  });
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return (server.address() as AddressInfo).port;
}

const isGiven = ({ extraArguments }: LocalOptions, flag: string, variable: string): boolean =>
  Boolean(process.env[variable]) || extraArguments.some((word) => word.split('=')[0] === `--${flag}`);

export interface Demo {
  /** With the flags that the demonstration needs. */
  readonly options: LocalOptions;
  readonly hasAlerts: boolean;
}

/** Writes the configuration files. The user's own receivers, if given, get no alerts that they did not ask for. */
export async function prepareDemo(
  options: LocalOptions,
  nodes: readonly LocalNode[],
  machine: string | undefined,
): Promise<Demo> {
  const write = (name: string, text: string): string => {
    writeFileSync(join(options.dataPath, name), text);
    return join(options.dataPath, name);
  };
  const hasAlerts =
    options.alertmanagerConfigFile === undefined &&
    !isGiven(options, 'alertmanager.config.file', 'TORCHRING_ALERTMANAGER_CONFIG_FILE');
  const ruleFiles = hasAlerts ? [...shippedRules, write('demonstration.rules.yml', demoRules)] : [];
  const rules = ruleFiles.map((path) => `  - ${JSON.stringify(path)}\n`).join('');
  write('prometheus.yml', selfScrapeConfig(nodes, machine) + (hasAlerts ? `\nrule_files:\n${rules}` : ''));
  const home = isGiven(options, 'web.dashboards.home', 'TORCHRING_WEB_DASHBOARDS_HOME')
    ? []
    : [`--web.dashboards.home=${machine === undefined ? 'torchring-cluster' : 'torchring-machine'}`];
  const alertmanagerConfigFile = hasAlerts
    ? write('demonstration.alertmanager.yml', alertmanagerConfig(await startReceiver()))
    : options.alertmanagerConfigFile;
  const extraArguments = [...home, ...options.extraArguments];
  return { options: { ...options, alertmanagerConfigFile, extraArguments }, hasAlerts };
}

const silenceAuthor = 'torchring local';
const silenceMs = 24 * 3_600_000;

/** Adds a silence that matches no real alert, unless an earlier start's is still active. */
export async function addDemoSilence({ alertmanagerPort }: LocalNode): Promise<void> {
  const url = `http://127.0.0.1:${alertmanagerPort}/api/v2/silences`;
  const signal = AbortSignal.timeout(5_000);
  try {
    const known = (await (await fetch(url, { signal })).json()) as {
      createdBy: string;
      status: { state: string };
    }[];
    if (known.some(({ createdBy, status }) => createdBy === silenceAuthor && status.state === 'active'))
      return;
    const body = JSON.stringify({
      matchers: [{ name: 'instance', value: 'example.invalid:9100', isRegex: false }],
      startsAt: new Date().toISOString(),
      endsAt: new Date(Date.now() + silenceMs).toISOString(),
      createdBy: silenceAuthor,
      comment: 'A demonstration: maintenance of a host that does not exist.',
    });
    const response = await fetch(url, {
      method: 'POST',
      body,
      headers: { 'content-type': 'application/json' },
      signal,
    });
    // An access file may let anonymous users read, but not silence.
    if (!response.ok && response.status !== 401) throw new Error(await response.text());
  } catch (error) {
    process.stderr.write(`torchring: failed to add the demonstration silence: ${errorText(error)}\n`);
  }
}
