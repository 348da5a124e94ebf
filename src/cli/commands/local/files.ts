/** The configuration that `torchring local` keeps in its data directory. The files are the user's: no edit is lost. */
import { hash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import {
  linkedTemplateFile,
  linkedTemplates,
  withCurrentTemplates,
} from '../../../alerts/alertmanager/index.ts';
import { errorText } from '../../../lib/base/index.ts';
import { withHeartbeat, withReceiver, withServiceFormats, withTarget } from './additions.ts';
import { isGeneratedConfig } from './compat/generated_0_6.ts';
import { demoRules } from './demo.ts';
import { isGiven, type LocalOptions, localNodes } from './layout.ts';
import { allRuleFiles, withRuleFiles } from './rule_files.ts';

const prometheusConfig = `# What to scrape. This file is yours: "torchring local" applies each edit when you save it.
global:
  scrape_interval: 5s
  evaluation_interval: 5s

${allRuleFiles}

scrape_configs:
  # The nodes of this cluster.
  - job_name: torchring
    file_sd_configs:
      - files: [targets/torchring.yml]
  # The machines, through "torchring exporter node" or node_exporter.
  - job_name: node
    file_sd_configs:
      - files: [targets/node.yml]
  # Add an app with --scrape=HOST:PORT, or like this:
  # - job_name: shop
  #   static_configs:
  #     - targets: [localhost:8080]
`;

const alertmanagerConfig = `# Who is notified. This file is yours: "torchring local" applies each edit when you save it.
route:
  receiver: default
  group_by: [alertname]
  group_wait: 5s # before the first notification of a group
  group_interval: 30s # between its updates
  repeat_interval: 4h

receivers:
  # Add a destination with --notify=URL, or below the name: webhook_configs: [{url: "https://..."}]
  - name: default
`;

const appRules = `# Alerts about your apps. Add rules here, or in another file of this directory.
groups:
  - name: apps
    rules:
      - alert: AppDown
        expr: up{job!~"node|torchring"} == 0
        for: 15s
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.job }} at {{ $labels.instance }} is down."
`;

const shippedRules = (name: string): string =>
  readFileSync(new URL(`../../../../deploy/rules/${name}`, import.meta.url), 'utf8');

const read = (path: string): string | undefined =>
  existsSync(path) ? readFileSync(path, 'utf8') : undefined;

function write(path: string, text: string, mode = 0o644): void {
  if (read(path) === text) return;
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { mode, flush: true });
}

const stamped = (body: string): string =>
  `# "torchring local" updates this file until you edit it. Checksum: ${hash('sha256', body).slice(0, 8)}\n${body}`;
const isUnedited = (text = ''): boolean => text === stamped(text.slice(text.indexOf('\n') + 1));

function adding<T>(path: string, flag: string, change: () => T): T {
  try {
    return change();
  } catch (cause) {
    throw new Error(`cannot add ${flag} to ${path}: ${errorText(cause)}`, { cause });
  }
}

/** Returns what the user should know. A file that the user has deleted stays deleted. */
function keepPrometheusFiles(options: LocalOptions, machine: string | undefined, isDemo: boolean): string[] {
  const at = (name: string): string => join(options.dataPath, name);
  const path = at('prometheus.yml');
  const before = read(path);
  const isNew = before === undefined || isGeneratedConfig(before, options);
  const { scrape = [] } = options;
  const current = withRuleFiles(isNew ? prometheusConfig : before, options.dataPath);
  const text = adding(path, '--scrape', () => scrape.reduce(withTarget, current.text));
  const targets = {
    'targets/torchring.yml': localNodes(options).map(({ httpPort }) => `localhost:${httpPort}`),
    'targets/node.yml': machine === undefined ? [] : [machine],
  };
  const updated = {
    ...Object.fromEntries(
      Object.entries(targets).map(([name, all]) => [name, `- targets: [${all.join(', ')}]\n`]),
    ),
    'rules/apps.yml': appRules,
    'rules/hosts.yml': shippedRules('hosts.yml'),
    [watchdogFile]: shippedRules('watchdog.yml'),
    ...(isDemo && { [demoFile]: demoRules }),
  };
  for (const [name, body] of Object.entries(updated)) {
    const present = read(at(name));
    const isWanted = name === watchdogFile ? options.heartbeat !== undefined : isNew;
    if (present === undefined ? isWanted : isUnedited(present)) write(at(name), stamped(body));
  }
  // Earlier releases wrote the alerts that are now built in.
  for (const name of ['rules/torchring.yml', ...(isDemo ? [] : [demoFile])])
    if (isUnedited(read(at(name)))) rmSync(at(name));
  write(path, text);
  const notes = Object.entries(targets).flatMap(([name, all]) => {
    const missing = all.filter((address) => read(at(name))?.includes(address) === false);
    return missing.length > 0 ? `${at(name)} has your edits, and does not list ${missing.join(', ')}` : [];
  });
  if (scrape.length > 0 && !existsSync(at('rules/apps.yml')))
    notes.push(`${at('rules/apps.yml')} does not exist, so only your own rules can page when an app is down`);
  if (options.heartbeat !== undefined && !/rules\/(\*|watchdog)/.test(text))
    notes.push(`no heartbeat is sent until rule_files in ${path} lists ${watchdogFile}`);
  return [...current.notes, ...notes];
}

export const demoFile = 'rules/demonstration.yml';
const watchdogFile = 'rules/watchdog.yml';

function keepAlertmanagerFiles(path: string, { notify = [], heartbeat }: LocalOptions): void {
  let text = withServiceFormats(read(path) ?? alertmanagerConfig);
  text = adding(path, '--notify', () => notify.reduce(withReceiver, text));
  if (heartbeat !== undefined) text = adding(path, '--heartbeat', () => withHeartbeat(text, heartbeat));
  const templates = join(dirname(path), linkedTemplateFile);
  if (text.includes(linkedTemplateFile))
    write(templates, withCurrentTemplates(read(templates) ?? linkedTemplates));
  // A webhook's URL is a secret.
  write(path, text, 0o600);
}

export interface KeptFiles {
  readonly alertmanagerConfigFile: string | undefined;
  readonly notes: readonly string[];
}

/** `machine` is the address of the node exporter. Throws if a flag cannot be added to its file. */
export function keepFiles(options: LocalOptions, machine: string | undefined): KeptFiles {
  const { dataPath, configFile, scrape = [], notify = [] } = options;
  const path = join(dataPath, 'alertmanager.yml');
  const hasOwn = options.alertmanagerConfigFile !== undefined || isGiven(options, 'alertmanager.config.file');
  if (hasOwn && notify.length > 0)
    throw new Error('--notify cannot be used with --alertmanager.config.file; add the receiver to that file');
  const hasOwnTargets =
    configFile !== undefined || options.extraArguments.some((word) => /^--config\.file\b/.test(word));
  if (options.heartbeat !== undefined && (hasOwn || hasOwnTargets))
    throw new Error(
      '--heartbeat cannot be used with --config.file or --alertmanager.config.file; add the rule and the route of docs/operate/heartbeat.md to your files',
    );
  if (hasOwnTargets && scrape.length > 0)
    throw new Error('--scrape cannot be used with --config.file; add the target to that file');
  const notifies =
    notify.length > 0 || options.heartbeat !== undefined || /^[^#\n]*_configs:/m.test(read(path) ?? '');
  // The user's prometheus.yml may name external Alertmanagers instead.
  const keepsReceivers = !hasOwn && (configFile === undefined || notifies);
  if (keepsReceivers) keepAlertmanagerFiles(path, options);
  const isDemo = !hasOwn && !notifies && scrape.length === 0;
  return {
    alertmanagerConfigFile: keepsReceivers ? path : options.alertmanagerConfigFile,
    notes: configFile === undefined ? keepPrometheusFiles(options, machine, isDemo) : [],
  };
}
