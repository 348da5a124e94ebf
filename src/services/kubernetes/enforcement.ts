/** The operator's enforced namespace label and enforced limits, which keep one namespace's objects from affecting others. */

import type { ScrapeConfig } from '../../collect/scrape/settings.ts';
import { Matcher } from '../../lib/model/index.ts';
import { type ParserOptions, parseExpr, printExpr, selectorsOf } from '../../lib/promql/index.ts';
import { parseLimit } from './settings.ts';
import type { Translation } from './translate.ts';

type Json = Record<string, unknown>;

function confinedExpr(text: string, matcher: Matcher, features: ParserOptions): string {
  const expr = parseExpr(text, features);
  for (const selector of selectorsOf(expr)) {
    const others = selector.matchers.filter(({ name }) => name !== matcher.name);
    Object.assign(selector, { matchers: [...others, matcher] });
  }
  return printExpr(expr);
}

/** Every series and alert of the object gets the label, and its rules read only series that have it. */
export function withNamespaceLabel(
  translation: Translation,
  label: string,
  namespace: string,
  features: ParserOptions,
): Translation {
  const append = (rules: unknown) => [...(rules as Json[]), { target_label: label, replacement: namespace }];
  const confine = (rule: Json): Json => ({
    ...rule,
    expr: confinedExpr(String(rule['expr'] ?? ''), Matcher.create('=', label, namespace), features),
    labels: { ...(rule['labels'] as Json | undefined), [label]: namespace },
  });
  return {
    ...translation,
    scrapeConfigs: translation.scrapeConfigs.map((job) => ({
      ...job,
      relabel_configs: append(job['relabel_configs']),
      metric_relabel_configs: append(job['metric_relabel_configs']),
    })),
    ruleGroups: translation.ruleGroups.map((group) => ({
      ...group,
      rules: (group['rules'] as Json[]).map(confine),
    })),
  };
}

/** An object can lower a limit, but neither raise nor remove it. */
export function withLimits<Config extends { readonly scrapeConfigs: readonly ScrapeConfig[] }>(
  config: Config,
  limits: readonly string[],
): Config {
  const scrapeConfigs = config.scrapeConfigs.map((job) => {
    const limited = { ...job };
    for (const { name, value } of limits.map(parseLimit)) {
      const field = name === 'bodySizeLimit' ? 'bodySizeLimitBytes' : name;
      limited[field] = Math.min(job[field] || value, value);
    }
    return limited;
  });
  return { ...config, scrapeConfigs };
}
