/**
 * Finds each integration's entry in the notification log. An entry's key has a number, its slot, which is the
 * integration's position when it first notifies the group. The entry also has a digest of the integration's settings,
 * so the integration keeps its slot when others are added, removed or reordered.
 */
import type { IntegrationKey } from './notification_log.ts';
import type { Integration } from './receivers.ts';

export interface LoggedIntegration {
  readonly integration: Integration;
  readonly target: IntegrationKey;
}

export interface Slots {
  /** No slot from this number on is in use. */
  readonly count: number;
  /** The open intent or the entry in a slot. */
  occupant(key: IntegrationKey): IntegrationKey | undefined;
}

export function withLogKeys(
  integrations: readonly Integration[],
  groupKey: string,
  slots: Slots,
): LoggedIntegration[] {
  const taken = new Set<string>();
  const siblings = integrations.length > 1 ? integrations.map(({ settings }) => settings) : undefined;
  const keyAt = ({ receiver, integration, settings }: Integration, index: number): IntegrationKey => ({
    receiver,
    integration,
    index,
    groupKey,
    settings,
    siblings,
  });
  const take = (each: Integration, index: number): IntegrationKey | undefined => {
    const slot = `${each.integration} ${index}`;
    if (taken.has(slot)) return undefined;
    taken.add(slot);
    return keyAt(each, index);
  };
  const takeOwn = (each: Integration, index: number): IntegrationKey | undefined =>
    slots.occupant(keyAt(each, index))?.settings === each.settings ? take(each, index) : undefined;

  const keys = integrations.map((each) => takeOwn(each, each.index));
  for (const [i, each] of integrations.entries()) {
    for (let index = 0; index < slots.count && keys[i] === undefined; index++) keys[i] = takeOwn(each, index);
  }
  // An edited integration continues the entry at its position, as do entries without a digest.
  for (const [i, each] of integrations.entries()) {
    const isOfSibling = slots.occupant(keyAt(each, each.index))?.siblings?.includes(each.settings) === true;
    if (!isOfSibling) keys[i] ??= take(each, each.index);
  }
  return integrations.map((integration, i) => {
    let target = keys[i];
    for (let index = 0; target === undefined; index++) {
      if (slots.occupant(keyAt(integration, index)) === undefined) target = take(integration, index);
    }
    return { integration, target };
  });
}
