import { useApi } from '../../api/hooks.ts';
import { Notice } from '../../components/feedback.tsx';
import { plural } from '../../lib/format.ts';

export const sloDashboardUid = 'torchring-slos';
const shownMax = 5;

/** The recorded series cannot tell a full budget from a misspelt metric. */
export function SloWarnings() {
  const { data, error } = useApi<{ slos: { namespace: string; warnings: string[] }[] }>(
    'slos',
    {},
    { refreshMs: 60_000 },
  );
  if (error)
    return (
      <Notice tone="warn" title="Failed to check that the metrics of the SLOs exist">
        {error.message}
      </Notice>
    );
  // A short retention gives every SLO a warning, which must not bury those that have another.
  const slos = data?.data.slos.toSorted((a, b) => b.warnings.length - a.warnings.length) ?? [];
  const texts = slos.flatMap(({ namespace, warnings }) => warnings.map((text) => `${namespace}: ${text}`));
  const lines = [...new Set([...(data?.warnings ?? []), ...texts])].map((text) => <p key={text}>{text}</p>);
  if (lines.length === 0) return null;
  return (
    <Notice tone="warn" title="Some budgets may be wrong">
      {lines.slice(0, shownMax)}
      {lines.length > shownMax && (
        <details>
          <summary>{plural(lines.length - shownMax, 'more warning')}</summary>
          {lines.slice(shownMax)}
        </details>
      )}
    </Notice>
  );
}
