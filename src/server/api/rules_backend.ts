/** What the routes for editing rules need of the node. */
import type { RuleAuthor } from '../../lib/model/index.ts';

/** An absent part matches all. */
export interface RulePath {
  readonly namespace?: string | undefined;
  readonly group?: string | undefined;
}

export interface RulesBackend {
  list(
    author: RuleAuthor,
    path: RulePath,
  ): Promise<readonly { readonly namespace: string; readonly document: object; readonly version?: string }[]>;
  /**
   * Resolves with the names of the group, of the rules that it lost, and of the new and changed ones.
   * Rejects with ConfigError for an invalid group, with CodedError `forbidden` for
   * another's, and with `precondition_failed` unless its version is `expected`, which is empty for a new group.
   */
  save(
    author: RuleAuthor,
    namespace: string,
    text: string,
    expected?: string,
  ): Promise<{
    readonly group: string;
    readonly deleted: readonly string[];
    readonly saved: readonly string[];
    readonly warning?: string | undefined;
  }>;
  /** Resolves with the names of the deleted groups' rules. */
  delete(author: RuleAuthor, path: RulePath, expected?: string): Promise<readonly string[]>;
}
