/** An entry of the policy's `blocked_queries`, with the field names of Mimir. */
import { errorText } from '../../lib/base/index.ts';
import { type Decoder, decode } from '../../lib/config/index.ts';
import { AnchoredRegex } from '../../lib/model/index.ts';
import { anySyntax, parseExpr, printExpr } from '../../lib/promql/index.ts';

const { bool, duration, field, section, string } = decode;

/** Blocks the queries that meet all of its conditions. An empty or zero field is no condition. */
export interface BlockedQuery {
  /** A regular expression, or a formatted query. */
  readonly pattern: string;
  readonly isRegex: boolean;
  readonly rangeMsMax: number;
  readonly stepMsMin: number;
  readonly reason: string;
}

export const blockedQueryCode = 'query_blocked';

export const blockedQuery: Decoder<BlockedQuery> = section<BlockedQuery, BlockedQuery>(
  {
    pattern: field('pattern', string),
    isRegex: field('regex', bool),
    rangeMsMax: field('time_range_longer_than', duration),
    stepMsMin: field('step_size_shorter_than', duration),
    reason: field('reason', string),
  },
  (entry, report) => {
    // A block scalar ends with a line break.
    let pattern = entry.pattern.trim();
    if (pattern === '' && entry.rangeMsMax + entry.stepMsMin === 0)
      report('one of pattern, time_range_longer_than and step_size_shorter_than is required');
    try {
      if (entry.isRegex) AnchoredRegex.compile(pattern);
      else if (pattern !== '') pattern = printExpr(parseExpr(pattern, anySyntax));
    } catch (error) {
      const advice = entry.isRegex ? '' : '; if the pattern is a regular expression, add "regex: true"';
      report(errorText(error) + advice, 'pattern');
    }
    return { ...entry, pattern, reason: entry.reason.trim() };
  },
);
