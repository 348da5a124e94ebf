/** What a backup keeps besides samples: the silences, pushed groups, documents and doubts that the Raft group holds. */
import type { KnownGap } from '../../lib/model/index.ts';

export interface PushedGroup {
  /** The stored form, in base64. */
  readonly group: string;
  readonly expiresAtMs: number;
}

export type DocumentField = 'alertmanagerConfig' | 'ruleGroup' | 'dashboard';

interface BackedUpKind {
  /** Its field in a `StateItem`. The manifest has the plural. */
  readonly field: DocumentField;
  readonly noun: string;
  /** Follows the noun in messages. The document is not validated yet. */
  nameOf(stored: object): string;
}

/** In the order of restoring. */
export const documentKinds: readonly BackedUpKind[] = [
  {
    field: 'alertmanagerConfig',
    noun: 'Alertmanager configuration',
    nameOf: ({ id }: { id?: string }) => `of ${id}`,
  },
  {
    field: 'ruleGroup',
    noun: 'rule group',
    nameOf: ({ namespace, group }: { namespace?: string; group?: { name?: string } }) =>
      `"${group?.name}" in namespace "${namespace}"`,
  },
  { field: 'dashboard', noun: 'dashboard', nameOf: ({ uid }: { uid?: string }) => `"${uid}"` },
];

/** A backup lacks the kinds that its release did not have. */
type Documents = { readonly [Field in DocumentField as `${Field}s`]?: readonly object[] };

export const documentsOf = (state: Documents, field: DocumentField): readonly object[] =>
  state[`${field}s`] ?? [];

export interface BackedUpState extends Documents {
  /** As they are stored; only the cluster reads them. */
  readonly silences: readonly object[];
  readonly pushedGroups: readonly PushedGroup[];
  /** The gaps in which the backup may lack samples. A backup may lack this field. */
  readonly doubts?: readonly KnownGap[];
}

export type StateItem =
  | { readonly silence: object }
  | { readonly doubt: KnownGap }
  | { readonly pushedGroup: PushedGroup }
  | { readonly [Field in DocumentField]?: object };

/** An item that the cluster has already is `present`, and stays as it is there. */
export type StateOutcome = 'added' | 'present' | 'expired';

/** The node's side. */
export interface StateKeeper {
  /** Includes every acknowledged change, or rejects. */
  read(): Promise<BackedUpState>;
  noteBackups(event: 'succeeded' | 'ended'): Promise<void>;
  /** Resolves with the reason if the item is invalid or exceeds a limit. */
  restore(item: StateItem): Promise<{ readonly outcome: StateOutcome } | { readonly refusal: string }>;
}
