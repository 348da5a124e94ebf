/** The integrations of a receiver, derived from the notifier registry. */
import type { CommonConfig, Notifier } from './notifiers/notifier.ts';
import * as registry from './notifiers/registry.ts';

type Registry = typeof registry;
type ConfigLists = {
  readonly [Name in keyof Registry as `${Name}Configs`]: readonly Parameters<Registry[Name]['send']>[0][];
};

/** A receiver's integrations: `slackConfigs`, `emailConfigs` and so on. */
export type NotifierConfigs = Partial<ConfigLists>;

export const notifiersByName: ReadonlyMap<string, Notifier<CommonConfig>> = new Map(Object.entries(registry));

export interface Integration {
  readonly receiver: string;
  readonly integration: string;
  readonly index: number;
  readonly sendResolved: boolean;
}

export interface ConfiguredNotifier {
  readonly integration: string;
  readonly index: number;
  readonly notifier: Notifier<CommonConfig>;
  readonly config: CommonConfig;
}

export function notifiersOf(receiver: NotifierConfigs): ConfiguredNotifier[] {
  return [...notifiersByName].flatMap(([integration, notifier]) => {
    const configs: readonly CommonConfig[] = receiver[`${integration}Configs` as keyof ConfigLists] ?? [];
    return configs.map((config, index) => ({ integration, index, notifier, config }));
  });
}

export function integrationsOf(receiver: NotifierConfigs & { readonly name: string }): Integration[] {
  return notifiersOf(receiver).map(({ integration, index, config }) => ({
    receiver: receiver.name,
    integration,
    index,
    sendResolved: config.sendResolved,
  }));
}
