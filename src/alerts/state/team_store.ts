/** The Alertmanager configurations of teams as stored documents. */
import { consumerOf, type DocumentKind, type Ownership } from '../../storage/documents/index.ts';
import type { TeamConfig } from '../alertmanager/index.ts';

/** Also the form in backups. It has a tenant, one owner, or both. */
export interface StoredTeam extends TeamConfig, Ownership {
  /** Stays when another editor adopts the configuration, because the notification log refers to it. */
  readonly id: string;
}

/** Such as `user:shop`, `tenant:eu` or `tenant:eu:group:shop`. It has no slash. */
export function teamIdOf({ tenant, owners = [] }: Ownership): string {
  const parts = [
    ...(tenant === undefined ? [] : ['tenant', tenant]),
    ...owners.flatMap(({ kind, name }) => [kind, name]),
  ];
  return parts.map((part) => part.replace(/[%:/]/g, encodeURIComponent)).join(':');
}

export const teamKind: DocumentKind<StoredTeam> = {
  space: 'alertmanagerConfig',
  plural: 'Alertmanager configurations',
  since: '0.6',
  bytesMax: 128 * 1024,
  consumerLimits: { entries: 50, bytes: 512 * 1024 },
  keyOf: ({ id }) => id,
  nameOf: ({ id }) => `the Alertmanager configuration of ${id}`,
  consumerOf,
};
