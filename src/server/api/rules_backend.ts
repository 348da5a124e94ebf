/** What the routes for editing, previewing and backfilling rules need of the node. */
import type { RuleAuthor } from '../../lib/model/index.ts';
import type { Permit } from './access.ts';
import type { Reply } from './backend.ts';

/** An absent part matches all. */
export interface RulePath {
  readonly namespace?: string | undefined;
  readonly group?: string | undefined;
}

export interface ReplayRequest {
  readonly task: 'preview' | 'backfill';
  /** The text of a rule file. */
  readonly rules: string;
  /** The file's name, for messages. */
  readonly file: string;
  readonly namespace: string | undefined;
  readonly startMs: number;
  readonly endMs: number;
  /** For a backfill: the position of the rule in the plan. If absent, the response is the plan. */
  readonly rule?: number | undefined;
}

export interface RulesBackend {
  list(
    author: RuleAuthor,
    path: RulePath,
  ): Promise<readonly { readonly namespace: string; readonly document: object; readonly version?: string }[]>;
  /**
   * Resolves with the group's name. Rejects with ConfigError for an invalid group, with CodedError `forbidden` for
   * another's, and with `precondition_failed` unless its version is `expected`, which is empty for a new group.
   */
  save(author: RuleAuthor, namespace: string, text: string, expected?: string): Promise<string>;
  /** Resolves with the number of deleted groups. */
  delete(author: RuleAuthor, path: RulePath, expected?: string): Promise<number>;
  replay(request: ReplayRequest, permit: Permit, signal: AbortSignal): Promise<Reply>;
}
