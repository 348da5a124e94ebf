/** What the rule would have done: the headline, the timeline and the incidents. */
import { BellOff, BellRing, TriangleAlert } from 'lucide-react';
import { Fragment } from 'react';
import { ErrorText } from '../../components/feedback.tsx';
import { Card, ShowMore } from '../../components/layout.tsx';
import { LabelChips } from '../../components/values.tsx';
import { plural } from '../../lib/format.ts';
import { formatDuration, formatTime } from '../../lib/time.ts';
import { useTimeZone } from '../../lib/url_state.ts';
import { type Preview, periodsOf, spansOf, times } from './preview.ts';

const pagedReceivers = ({ receivers }: Preview) => (receivers ?? []).filter(({ firing }) => firing > 0);

function Pages({ preview }: { preview: Preview }) {
  const [paged, fired] = [pagedReceivers(preview), preview.rules[0]?.firingCount ?? 0];
  if (fired === 0) return 'Would not have fired';
  if (paged.length === 0)
    return `Would have fired ${times(fired)}${preview.receivers ? ' without paging anyone' : ''}`;
  return paged.map(({ name, firing }, at) => (
    <Fragment key={name}>
      {at === 0 ? 'Would have paged' : ' and'} <code>{name}</code> {times(firing)}
    </Fragment>
  ));
}

function details({ rules: [rule], receivers }: Preview): string {
  const repeats = (receivers ?? []).reduce((sum, one) => sum + one.repeats, 0);
  return [
    rule?.firingCount &&
      `${plural(rule.firingCount, 'incident')}, firing for ${formatDuration(rule.firingSeconds * 1000, 2)} in all`,
    repeats && `${plural(repeats, 'page is a repeat', 'pages are repeats')}`,
    rule?.pendingCount && `pending ${times(rule.pendingCount)} without firing`,
    !receivers && 'pages are unknown without the built-in Alertmanager',
  ]
    .filter(Boolean)
    .join(' · ');
}

export function Headline({
  preview,
  period,
  label,
}: {
  preview: Preview;
  period: string;
  label?: 'Before' | 'After';
}) {
  const { firingCount = 0, failedEvaluations = 0, error } = preview.rules[0] ?? {};
  const [Icon, tone] =
    failedEvaluations > 0
      ? [TriangleAlert, 'bad']
      : firingCount > 0
        ? [BellRing, 'warn']
        : [BellOff, 'neutral'];
  return (
    <div
      className="headline"
      role="status"
      aria-label={label ?? 'Preview'}
      data-tone={label === 'Before' ? 'neutral' : tone}
    >
      <Icon />
      <div>
        {label && <small className="muted">{label}</small>}
        <h2>
          <Pages preview={preview} />
          {!label && ` in the last ${period}`}
        </h2>
        <p className="muted">{details(preview)}</p>
        <ErrorText>
          {failedEvaluations > 0 ? `${plural(failedEvaluations, 'evaluation')} failed: ${error}` : ''}
        </ErrorText>
      </div>
    </div>
  );
}

export const timelineStates = ['pending', 'firing', 'paged'] as const;

export function Timeline({ label, preview }: { label: string; preview: Preview }) {
  const isPartial = preview.notificationsOmitted > 0 || Boolean(preview.rules[0]?.periodsOmitted);
  return (
    <div className="timeline">
      <span className="muted">{label}</span>
      <div>
        {timelineStates.map((state) =>
          spansOf(preview, state).map(([from, to]) => (
            <i
              key={state + from}
              data-state={state}
              style={{ left: `${100 * from}%`, width: `${100 * (to - from)}%` }}
            />
          )),
        )}
      </div>
      {isPartial && (
        <p className="toned" data-tone="warn">
          There are too many incidents to show them all. The counts include every one.
        </p>
      )}
    </div>
  );
}

export function Incidents({ preview }: { preview: Preview }) {
  const [zone] = useTimeZone();
  const incidents = periodsOf(preview)
    .flatMap(({ firedAt, ...period }) => (firedAt === null ? [] : { ...period, firedAt }))
    .sort((a, b) => b.firedAt - a.firedAt);
  if (incidents.length === 0) return null;
  return (
    <Card title="When it would have fired" aside={zone}>
      <ShowMore items={incidents} first={5}>
        {({ labels: { alertname: _, ...labels }, annotations, firedAt, endedAt }, at) => (
          <div key={at} className="list-row incident">
            <span>{formatTime(firedAt * 1000, zone).slice(0, -3)}</span>
            <div className="list-main">
              {annotations['summary'] && <p>{annotations['summary']}</p>}
              {annotations['description'] && <p className="muted">{annotations['description']}</p>}
              <LabelChips labels={labels} />
            </div>
            <span className="toned" data-tone={endedAt === null ? 'bad' : 'neutral'}>
              {endedAt === null ? 'still firing' : `for ${formatDuration((endedAt - firedAt) * 1000, 2)}`}
            </span>
          </div>
        )}
      </ShowMore>
    </Card>
  );
}
