/** A team's Alertmanager configuration as it is stored, and what it adds to the file's. */
import { AnchoredRegex, alertRepetitionsMax } from '../../../lib/model/index.ts';
import { decodeAlertmanagerConfig } from '../config_decoders.ts';
import type { Route, Team } from '../config_types.ts';
import type { Addition, AlertmanagerConfig } from '../whole_config.ts';
import { postedFile } from './posted_config.ts';
import { type Secrets, withSecrets } from './secrets.ts';

export interface TeamConfig {
  /** alertmanager.yml as JSON, with a placeholder for each secret. */
  readonly config: object;
  /** By file name. */
  readonly templates: Readonly<Record<string, string>>;
  readonly secrets: Secrets;
  readonly salt: string;
  readonly routeNumbers: readonly number[];
}

const decoded = new WeakMap<object, AlertmanagerConfig>();

/** It inherits nothing from the file's `global` section. Throws ConfigError. */
export function decodeTeamConfig({
  config,
  secrets,
  templates,
}: Omit<TeamConfig, 'salt' | 'routeNumbers'>): AlertmanagerConfig {
  const result = decoded.get(config) ?? {
    ...AnchoredRegex.withBudget(alertRepetitionsMax, () =>
      decodeAlertmanagerConfig(withSecrets(config, secrets), postedFile),
    ),
    templateFiles: Object.entries(templates).map(([path, text]) => ({ path, text })),
  };
  decoded.set(config, result);
  return result;
}

/** Throws ConfigError. */
export function additionOf(stored: TeamConfig, owner: Pick<Team, 'id' | 'scope' | 'isExclusive'>): Addition {
  const { route, receivers, inhibitRules, timeIntervals, templateFiles = [] } = decodeTeamConfig(stored);
  const team = { ...owner, templateFiles, secrets: Object.values(stored.secrets) };
  const qualified = (name: string): string => name && `${team.id}/${name}`;
  const numbers = stored.routeNumbers.values();
  const renamed = (own: Route): Route => ({
    ...own,
    // The Raft state finds the owner of a notification's entries by this prefix.
    key: `${team.id}/${numbers.next().value}`,
    receiver: qualified(own.receiver),
    muteTimeIntervals: own.muteTimeIntervals.map(qualified),
    activeTimeIntervals: own.activeTimeIntervals.map(qualified),
    routes: own.routes.map(renamed),
  });
  return {
    routes: [{ ...renamed(route), team, continue: !team.isExclusive }],
    receivers: receivers.map((receiver) => ({ ...receiver, name: qualified(receiver.name), team })),
    inhibitRules: inhibitRules.map((rule) => ({ ...rule, team })),
    timeIntervals: timeIntervals.map((interval) => ({ ...interval, name: qualified(interval.name) })),
  };
}
