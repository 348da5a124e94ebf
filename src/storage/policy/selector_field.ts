import { type Decoder, decode } from '../../lib/config/index.ts';
import type { MatcherSpec } from '../../lib/model/index.ts';
import { parseSelector } from '../../lib/promql/index.ts';

/** A PromQL series selector in a YAML file. `{}` is refused, since it is more likely a mistake than "everything". */
export const selectorField: Decoder<readonly MatcherSpec[]> = decode.fromText<readonly MatcherSpec[]>(
  [],
  (text) => {
    const matchers = parseSelector(text, { emptyAllowed: true });
    if (matchers.length === 0) throw new Error('the selector needs at least one matcher');
    return matchers.map(({ type, name, value }) => ({ type, name, value }));
  },
);
