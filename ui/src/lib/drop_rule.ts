/** The `metric_relabel_configs` entry for the metric that a refusal of new series names; undefined for other errors. */
export function dropRuleFor(error: string): string | undefined {
  const quoted =
    /^new series refused [^:]*: (?:job "(?:[^"\\]|\\.)*".*?, led by |a sender .*?, led by )?metric ("(?:[^"\\]|\\.)*")/.exec(
      error,
    )?.[1];
  if (quoted === undefined) return undefined;
  const regex = (JSON.parse(quoted) as string).replace(/[\\.+*?()|[\]{}^$]/g, '\\$&');
  return `metric_relabel_configs:\n  - source_labels: [__name__]\n    regex: ${JSON.stringify(regex)}\n    action: drop`;
}
