/** Changes one receiver of a team's configuration, and keeps whatever the form does not show. */
import { linkedSettings } from '../../../../src/alerts/alertmanager/notifiers/linked_messages.ts';

export type Settings = Record<string, unknown>;
export type Receiver = { name: string } & { [list: `${string}_configs`]: Settings[] | null };

interface Route {
  receiver?: string;
  matchers?: string[];
  routes?: Route[];
  [other: string]: unknown;
}

export interface Config {
  route: Route;
  receivers: Receiver[];
}

export interface Field {
  name: string;
  label: string;
  example?: string;
  isSecret?: boolean;
  isOptional?: boolean;
}

export const kinds = {
  webhook: {
    label: 'Webhook',
    fields: [{ name: 'url', label: 'URL', example: 'https://hooks.example.com/alerts', isSecret: true }],
  },
  slack: {
    label: 'Slack',
    fields: [
      {
        name: 'api_url',
        label: 'Webhook URL',
        example: 'https://hooks.slack.com/services/…',
        isSecret: true,
      },
      { name: 'channel', label: 'Channel', example: '#alerts', isOptional: true },
    ],
  },
  email: {
    label: 'E-mail',
    fields: [
      { name: 'to', label: 'To', example: 'oncall@example.com' },
      { name: 'from', label: 'From', example: 'alerts@example.com' },
      { name: 'smarthost', label: 'SMTP server', example: 'smtp.example.com:587' },
      { name: 'auth_username', label: 'User name', isOptional: true },
      { name: 'auth_password', label: 'Password', isSecret: true, isOptional: true },
    ],
  },
  pagerduty: {
    label: 'PagerDuty',
    fields: [
      { name: 'routing_key', label: 'Integration key', isSecret: true },
      {
        name: 'url',
        label: 'Events API URL',
        example: 'https://events.pagerduty.com/v2/enqueue',
        isOptional: true,
      },
    ],
  },
} satisfies Record<string, { label: string; fields: Field[] }>;

export type Kind = keyof typeof kinds;

export interface Draft {
  name: string;
  kind: Kind;
  settings: Settings;
  /** Undefined for the default receiver, and where the routes are more than the form can show. */
  matchers: string | undefined;
}

export const integrationsOf = ({ name: _, ...lists }: Receiver) =>
  Object.entries<Settings[] | null>(lists).flatMap(([list, all]) =>
    (all ?? []).map((settings) => ({ kind: list.replace('_configs', ''), settings })),
  );

const below = (route: Route): Route[] => (route.routes ?? []).flatMap((child) => [child, ...below(child)]);

export const routesTo = ({ route }: Config, name: string) =>
  [route, ...below(route)].filter(({ receiver }) => receiver === name);

/** The receiver's only route, if that is a leaf at the top level with nothing but `matchers` to select alerts. */
export function simpleRoute(config: Config, name: string): Route | undefined {
  const [only, second] = routesTo(config, name);
  if (!only?.matchers?.length || second || only.routes?.length || only['match'] || only['match_re'])
    return undefined;
  return config.route.routes?.includes(only) ? only : undefined;
}

export const matchersText = (route: Route | undefined) =>
  route?.matchers?.map((text) => text.replace(/^\{(.*)\}$/s, '$1')).join(', ');

export const newSettings = (kind: Kind): Settings => ({ send_resolved: true, ...linkedSettings[kind] });

/** The first receiver is the default, so that no alert of the team is left without one. */
export const newDraft = (config: Config | undefined): Draft => ({
  name: '',
  kind: 'webhook',
  settings: newSettings('webhook'),
  matchers: config && '',
});

/** Undefined if the form cannot show the receiver. */
export function draftOf(config: Config, receiver: Receiver): Draft | undefined {
  const [only, second] = integrationsOf(receiver);
  if (!only || second || !(only.kind in kinds)) return undefined;
  const { name } = receiver;
  return {
    name,
    kind: only.kind as Kind,
    settings: only.settings,
    matchers: matchersText(simpleRoute(config, name)),
  };
}

/** A new route continues, and precedes those that do not, so that no route hides alerts from another. */
export function withReceiver(config: Config | undefined, { name, kind, settings, matchers }: Draft): Config {
  const next: Config = structuredClone(config) ?? { route: { receiver: name }, receivers: [] };
  const filled = Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== undefined));
  const at = next.receivers.findIndex((one) => one.name === name);
  next.receivers[at < 0 ? next.receivers.length : at] = { name, [`${kind}_configs`]: [filled] } as Receiver;
  const route = simpleRoute(next, name);
  if (!matchers || matchers === matchersText(route)) return next;
  if (route) route.matchers = [matchers];
  else {
    const routes = next.route.routes ?? [];
    const firstFinal = routes.findIndex((one) => !one['continue']);
    const added = { matchers: [matchers], receiver: name, continue: true };
    next.route.routes = routes.toSpliced(firstFinal < 0 ? routes.length : firstFinal, 0, added);
  }
  return next;
}

export function withoutReceiver(config: Config, name: string): Config {
  const own = simpleRoute(config, name);
  return {
    ...config,
    route: { ...config.route, routes: config.route.routes?.filter((one) => one !== own) },
    receivers: config.receivers.filter((one) => one.name !== name),
  };
}
