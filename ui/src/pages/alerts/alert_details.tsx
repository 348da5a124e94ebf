import { Stack } from '@mantine/core';
import { Link } from 'wouter';
import { useAlertmanager, useHasAlertmanager } from '../../api/hooks.ts';
import type { Delivery, Silence } from '../../api/types.ts';
import { ErrorText, Status } from '../../components/feedback.tsx';
import { Card, Facts } from '../../components/layout.tsx';
import { ExpressionLink, LabelChips, MaybeLink, RelativeTime } from '../../components/values.tsx';
import type { Tone } from '../../lib/colors.ts';
import { formatMatchers, matchersOf } from '../../lib/matchers.ts';
import { formatDuration } from '../../lib/time.ts';
import { pageLink } from '../../lib/url_state.ts';
import { AcknowledgeButton } from './acknowledge.tsx';
import { ChangesButton, ScrapeErrors, useDashboardLinks } from './alert_links.tsx';
import { type Alert, alertTones } from './merge_alerts.ts';
import { AlertNotifications } from './notifications_page.tsx';
import type { OutgoingLabels } from './outgoing_labels.ts';
import { EditButton, RuleHistory } from './rule_links.tsx';

const deliveryTones: Record<string, Tone> = {
  notified: 'good',
  failing: 'bad',
  waiting: 'info',
  sending: 'info',
};
export const deliveryTone = (state: string) => deliveryTones[state] ?? 'neutral';

export function AlertDetails({
  alert,
  alerts,
  deliveries,
  outgoing,
}: {
  alert: Alert;
  alerts: Alert[];
  deliveries: Delivery[];
  outgoing?: OutgoingLabels;
}) {
  const { labels, annotations, rule, routed } = alert;
  const inhibitors = alerts.filter(
    (other) => other.routed && routed?.status.inhibitedBy.includes(other.routed.fingerprint),
  );
  return (
    <Stack>
      <Overview alert={alert} />
      <ScrapeErrors labels={labels} />
      {Object.keys(annotations).length > 0 && (
        <Card title="Annotations" padded>
          <Facts
            values={Object.fromEntries(
              Object.entries(annotations).map(([name, text]) => [name, <MaybeLink key={name} text={text} />]),
            )}
          />
        </Card>
      )}
      {rule && <RuleHistory rule={rule} alert={alert.ofRule} />}
      <Card
        title="Has it paged?"
        aside={
          <Link href={pageLink('/routing', { labels: formatMatchers(matchersOf(labels)) })}>
            Show its route
          </Link>
        }
      >
        {deliveries.length === 0 && (
          <div className="list-row">
            <p>
              <NoDeliveryReason alert={alert} />
            </p>
          </div>
        )}
        {!routed && outgoing && <RouteCaveat outgoing={outgoing} />}
        {deliveries.map((delivery, position) => (
          <DeliveryRow key={position} delivery={delivery} />
        ))}
        {routed?.status.silencedBy.map((id) => (
          <SilencedBy key={id} id={id} />
        ))}
        {inhibitors.map(({ id }) => (
          <div key={id} className="list-row">
            <p>
              Inhibited by{' '}
              <Link href={pageLink('/alerts', { alert: id })}>
                <code>{id}</code>
              </Link>
            </p>
          </div>
        ))}
      </Card>
      {routed && <AlertNotifications fingerprint={routed.fingerprint} />}
    </Stack>
  );
}

function Overview({ alert }: { alert: Alert }) {
  const { labels, rule, group, routed, value } = alert;
  const dashboards = useDashboardLinks(alert);
  const facts = {
    State: (
      <div className="toolbar">
        <Status tone={alertTones[alert.state]}>{alert.state}</Status>
        <AcknowledgeButton alert={alert} />
        <ChangesButton alert={alert} />
        {rule && group && <EditButton rule={rule} group={group} />}
      </div>
    ),
    Started: <RelativeTime time={alert.since} />,
    Labels: <LabelChips labels={labels} />,
    Expression: rule && <ExpressionLink expr={rule.query} />,
    Value: value && Number.isFinite(Number(value)) ? Number(value) : value,
    Source: !rule && routed?.generatorURL && <MaybeLink text={routed.generatorURL} />,
    Dashboards: dashboards,
  };
  return <Facts values={facts} />;
}

function RouteCaveat({ outgoing: { unknownNames, isRelabeled } }: { outgoing: OutgoingLabels }) {
  if (unknownNames.length === 0 && !isRelabeled) return null;
  return (
    <div className="list-row">
      <p className="muted">
        The actual route may differ from the one shown.
        {unknownNames.length > 0 &&
          ` External labels set from environment variables are missing: ${unknownNames.join(', ')}.`}
        {isRelabeled && ' The labels have not passed through alert_relabel_configs.'}
      </p>
    </div>
  );
}

function NoDeliveryReason({ alert: { state, since, rule, routed } }: { alert: Alert }) {
  const hasAlertmanager = useHasAlertmanager();
  if (state === 'pending') {
    const forMs = (rule?.duration ?? 0) * 1000;
    return (
      <>
        Not yet. The condition must hold for {formatDuration(forMs)}, so the alert is due to fire{' '}
        <RelativeTime time={Date.parse(since) + forMs} />.
      </>
    );
  }
  if (!hasAlertmanager)
    return 'The built-in Alertmanager is not configured. Only external Alertmanagers, if there are any, receive this alert.';
  if (routed) return 'The notification state is not available.';
  return 'The Alertmanager lists no alert with these labels. It may be unreachable or about to receive it, or alert_relabel_configs dropped or changed the alert.';
}

function DeliveryRow({
  delivery: { state, receiver, integration, message, error, lastNotifiedAt, nextAttemptAt },
}: {
  delivery: Delivery;
}) {
  return (
    <div className="list-row">
      <div className="list-main">
        <p>
          <b>{receiver}</b> <span className="muted">{integration}</span>
        </p>
        <p>{message}</p>
        {error && !message.includes(error) && <ErrorText>{error}</ErrorText>}
        <Facts
          values={{
            'Last notified': lastNotifiedAt && <RelativeTime time={lastNotifiedAt} />,
            'Next attempt': nextAttemptAt && <RelativeTime time={nextAttemptAt} />,
          }}
        />
      </div>
      <Status tone={deliveryTone(state)}>{state.replace('_', ' ')}</Status>
    </div>
  );
}

function SilencedBy({ id }: { id: string }) {
  const silence = useAlertmanager<Silence>(`silence/${id}`).data?.data;
  return (
    <div className="list-row">
      <p>
        <Link href={pageLink('/silences', { filter: id })}>
          {silence?.acknowledges ? 'Acknowledged' : 'Silenced'}
        </Link>
        {silence && (
          <>
            {' '}
            by {silence.createdBy}, ending {silence.acknowledges && 'when the alert resolves or '}
            <RelativeTime time={silence.endsAt} />
            {silence.comment && ':'} <MaybeLink text={silence.comment} />
          </>
        )}
      </p>
    </div>
  );
}
