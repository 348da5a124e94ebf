/** One flag. `parse` throws an Error with what is wrong with the text. */
export interface FlagSpec<T> {
  readonly name: string;
  readonly group: FlagGroup;
  readonly help: string;
  /** What stands for the value in help; none for a switch. */
  readonly value?: string;
  readonly initial: T;
  /** Replaces `initial` with a default that depends on the flags before this one in the table. */
  readonly derived?: (earlier: Readonly<Record<string, unknown>>) => T;
  readonly parse: (text: string) => T;
  /** Given again, it adds to a list; in the environment its values stand between commas. */
  readonly repeatable?: boolean;
  /** The value names a file that must exist when given. */
  readonly isFile?: boolean;
  /** A startup warning if the value has no effect. */
  readonly notYet?: (value: T) => string | undefined;
}

export type FlagGroup =
  | 'Configuration'
  | 'Web'
  | 'Storage'
  | 'Agent'
  | 'Queries'
  | 'Scraping'
  | 'Rules and alerting'
  | 'Pushgateway'
  | 'Cluster'
  | 'Kubernetes'
  | 'Logging and features';

export type FlagsOf<Values> = { readonly [K in keyof Values]: FlagSpec<Values[K]> };
