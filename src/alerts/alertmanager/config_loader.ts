/** Loads alertmanager.yml with its template files, and finds the settings that have no effect. */
import { dirname } from 'node:path';
import { secretReferenceWarnings } from '../../lib/http/index.ts';
import {
  type AlertmanagerOptions,
  type LoadedAlertmanagerConfig,
  parseAlertmanagerConfig,
} from './config_decoders.ts';
import type { Route, TemplateFile } from './config_types.ts';
import { NotificationTemplates } from './notifiers/templates.ts';
import { notifiersOf } from './receivers.ts';
import type { AlertmanagerConfig } from './whole_config.ts';

interface Files {
  readText(path: string): Promise<string>;
  glob(pattern: string): Promise<readonly string[]>;
}

export interface AlertmanagerSetup {
  readonly config: LoadedAlertmanagerConfig;
  /** One sentence per setting that has no effect or cannot work. */
  readonly warnings: readonly string[];
}

/** Rejects with ConfigError, TemplateParseError, or the error of an unreadable file. */
export async function loadAlertmanagerConfig(
  options: AlertmanagerOptions,
  files: Files,
): Promise<AlertmanagerSetup> {
  const directory = options.directory ?? dirname(options.file);
  const config = parseAlertmanagerConfig(await files.readText(options.file), { ...options, directory });
  const warnings: string[] = [];
  for (const name of config.ignoredSections)
    warnings.push(`section ${name} of the Alertmanager configuration has no effect yet`);
  const templateFiles: TemplateFile[] = [];
  for (const pattern of config.templates) {
    const paths = await files.glob(pattern);
    if (paths.length === 0) warnings.push(`templates: ${pattern} matches no file`);
    for (const path of paths) templateFiles.push({ path, text: await files.readText(path) });
  }
  const templates = new NotificationTemplates(templateFiles, () => 0);
  warnings.push(
    ...secretReferenceWarnings(config),
    ...routingWarnings(config, templates),
    ...new Set(receiverWarnings(config, templates)),
  );
  return { config: { ...config, templateFiles }, warnings };
}

function* routingWarnings(config: AlertmanagerConfig, templates: NotificationTemplates): Generator<string> {
  const reachable: Route[] = [];
  function* visit(route: Route, path: string): Generator<string> {
    reachable.push(route);
    for (const [name, template] of Object.entries(route.labels)) {
      const problem = templates.problem(template);
      if (problem !== undefined)
        yield `${path}.labels.${name} has a broken template, so it is left out: ${problem}`;
    }
    const catchAll = route.routes.findIndex((child) => child.matchers.length === 0 && !child.continue);
    for (const [index, child] of route.routes.entries()) {
      if (catchAll < 0 || index <= catchAll) yield* visit(child, `${path}.routes[${index}]`);
      else
        yield `${path}.routes[${index}] has no effect: routes[${catchAll}] matches every alert and does not continue`;
    }
  }
  yield* visit(config.route, 'route');
  const receivers = new Set(reachable.map((route) => route.receiver));
  for (const receiver of config.receivers) {
    if (receivers.has(receiver.name) || notifiersOf(receiver).length === 0) continue;
    yield `receiver "${receiver.name}" has no effect: no route leads to it`;
  }
  const intervals = new Set(
    reachable.flatMap((route) => [...route.muteTimeIntervals, ...route.activeTimeIntervals]),
  );
  for (const { name } of config.timeIntervals) {
    if (!intervals.has(name)) yield `time interval "${name}" has no effect: no route uses it`;
  }
}

function* receiverWarnings(config: AlertmanagerConfig, templates: NotificationTemplates): Generator<string> {
  for (const receiver of config.receivers) {
    for (const { integration, index, notifier, config: settings } of notifiersOf(receiver)) {
      const place = `receiver "${receiver.name}": ${integration}_configs[${index}]`;
      for (const [field, reason] of notifier.ignoredFields?.(settings) ?? [])
        yield `${place}.${field} has no effect: ${reason}`;
      for (const template of templatesIn(settings)) {
        const problem = templates.problem(template);
        if (problem !== undefined)
          yield `${place} has a broken template, so its notifications can fail: ${problem}`;
      }
    }
  }
}

/** A password may contain `{{`, and must not be quoted in a warning. */
const credentialField = /^(?:httpConfig|tlsConfig|sigv4)$|password|secret|token|key$/i;

export function templatesIn(value: unknown): string[] {
  if (typeof value === 'string') return value.includes('{{') ? [value] : [];
  return Object.entries(value ?? {}).flatMap(([name, item]) =>
    credentialField.test(name) ? [] : templatesIn(item),
  );
}
