import { Link } from 'wouter';
import type { Labels } from '../api/types.ts';
import { httpUrl, splitUrls } from '../lib/format.ts';
import { isRunbook, runbookLink } from '../lib/runbooks.ts';
import { formatRelative, formatTime } from '../lib/time.ts';
import { queryLink, useTimeZone } from '../lib/url_state.ts';

export function LabelChips({
  labels,
  onPick,
}: {
  labels: Labels;
  onPick?: (name: string, value: string) => void;
}) {
  return (
    <span className="chips">
      {Object.entries(labels).map(([name, value]) => {
        const text = (
          <>
            <span className="muted">{name}=</span>
            {value}
          </>
        );
        return onPick ? (
          <button
            key={name}
            type="button"
            className="chip"
            title="Filter by this label"
            onClick={() => onPick(name, value)}
          >
            {text}
          </button>
        ) : (
          <span key={name} className="chip">
            {text}
          </span>
        );
      })}
    </span>
  );
}

export function Chips({ texts }: { texts: string[] }) {
  return (
    <span className="chips">
      {[...new Set(texts)].map((text) => (
        <span key={text} className="chip">
          {text}
        </span>
      ))}
    </span>
  );
}

export function RelativeTime({ time }: { time: string | number }) {
  const [zone] = useTimeZone();
  const ms = new Date(time).getTime();
  if (!(ms > 0)) return 'never';
  return (
    <time dateTime={new Date(ms).toISOString()} title={`${formatTime(ms, zone)} ${zone}`}>
      {formatRelative(ms, Date.now())}
    </time>
  );
}

/** Plain text in which HTTP URLs and shipped runbooks are links. */
export function MaybeLink({ text }: { text: string }) {
  if (isRunbook(text)) return <Link href={runbookLink(text)}>{text}</Link>;
  const parts = httpUrl(text) ? ['', text] : splitUrls(text);
  return parts.map((part, i) =>
    i % 2 && httpUrl(part) ? (
      <a key={i} href={part} target="_blank" rel="noreferrer">
        {part}
      </a>
    ) : (
      part
    ),
  );
}

export function ExpressionLink({ expr, tab }: { expr: string; tab?: string }) {
  return (
    <Link href={queryLink(expr, tab)}>
      <code>{expr}</code>
    </Link>
  );
}

const highlightedLengthMax = 200_000;

export function Yaml({ text }: { text: string }) {
  // Splitting on a capture group puts the keys at the odd positions.
  const parts = text.length > highlightedLengthMax ? [text] : text.split(/(?<=^[ -]*)(\w+)(?=:\s)/m);
  return (
    // biome-ignore lint/a11y/noNoninteractiveTabindex: keyboard users need the focus to scroll
    <section className="yaml" tabIndex={0} aria-label="YAML">
      <pre>
        {parts.map((part, i) =>
          i % 2 ? (
            <span key={i} className="toned" data-tone="info">
              {part}
            </span>
          ) : (
            part
          ),
        )}
      </pre>
    </section>
  );
}
