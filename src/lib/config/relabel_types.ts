// A relabeling rule as written in configuration. It is here rather than in the scrape module because targets, scraped
// samples, alerts and remote write all use such rules, and sibling modules do not import each other. It is plain
// data: each user compiles the pattern once.

export type RelabelAction =
  | 'replace'
  | 'keep'
  | 'drop'
  | 'keepequal'
  | 'dropequal'
  | 'hashmod'
  | 'labelmap'
  | 'labeldrop'
  | 'labelkeep'
  | 'lowercase'
  | 'uppercase';

export interface RelabelConfig {
  readonly action: RelabelAction;
  readonly sourceLabels: readonly string[];
  /** Default `;`. */
  readonly separator: string;
  /** RE2 pattern, to be fully anchored with dot matching newline; known to compile. Default `(.*)`. */
  readonly regex: string;
  /** 0 unless the action is hashmod. A uint64 that fits a double in every sane use. */
  readonly modulus: number;
  readonly targetLabel: string;
  /** Default `$1`. */
  readonly replacement: string;
}
