import { Button } from '@mantine/core';
import { Link } from 'wouter';
import { useHasAlertmanager } from '../../api/hooks.ts';
import { useMay } from '../../api/session.ts';
import type { Delivery, Labels } from '../../api/types.ts';
import { Status } from '../../components/feedback.tsx';
import { Card, ShowMore } from '../../components/layout.tsx';
import { LabelChips, RelativeTime } from '../../components/values.tsx';
import { plural } from '../../lib/format.ts';
import { formatMatchers, matchersOf } from '../../lib/matchers.ts';
import { useParam } from '../../lib/url_state.ts';
import { AcknowledgeButton } from './acknowledge.tsx';
import { type Alert, alertTones, commonLabels, linkTo } from './merge_alerts.ts';
import { deliveryTone } from './retries.ts';

interface Props {
  title: string;
  groupBy: string;
  alerts: Alert[];
  deliveriesOf: (alert: Alert) => Delivery[];
  onPickLabel: (name: string, value: string) => void;
}

const without = (labels: Labels, names: string[]) =>
  Object.fromEntries(Object.entries(labels).filter(([name]) => !names.includes(name)));

/** Labels that all alerts share appear once, in the heading. */
export function AlertGroup({ title, groupBy, alerts, deliveriesOf, onPickLabel }: Props) {
  const common = commonLabels(alerts.map(({ labels }) => labels));
  return (
    <Card
      title={
        <>
          {title} <LabelChips labels={without(common, [groupBy])} onPick={onPickLabel} />
        </>
      }
      aside={
        alerts.length > 1 && (
          <>
            {plural(alerts.length, 'alert')}{' '}
            <SilenceButton
              label="Silence all"
              labels={commonLabels(alerts.map(({ silenceLabels }) => silenceLabels))}
            />
          </>
        )
      }
    >
      <ShowMore items={alerts} first={5}>
        {(alert) => (
          <div key={alert.id + alert.rule?.query} className="list-row">
            <div style={{ minWidth: 80 }}>
              <Status tone={alertTones[alert.state]}>{alert.state}</Status>
            </div>
            <div className="list-main">
              <p>
                {alert.annotations['summary'] ??
                  alert.annotations['description'] ??
                  alert.labels['alertname']}{' '}
                <span className="muted">
                  · <RelativeTime time={alert.since} />
                </span>
              </p>
              {alerts.length > 1 && (
                <LabelChips labels={without(alert.labels, Object.keys(common))} onPick={onPickLabel} />
              )}
            </div>
            <div className="toolbar">
              {alert.state === 'firing' && <DeliverySummary deliveries={deliveriesOf(alert)} />}
              {alert.state === 'acknowledged' && (
                <span className="muted">Acknowledged by {alert.routed?.status.acknowledgedBy}</span>
              )}
              <AcknowledgeButton alert={alert} />
              <Button size="compact-sm" component={Link} href={linkTo(alert)}>
                Open
              </Button>
              <SilenceButton label="Silence" labels={alert.silenceLabels} />
            </div>
          </div>
        )}
      </ShowMore>
    </Card>
  );
}

function DeliverySummary({ deliveries }: { deliveries: Delivery[] }) {
  const distinct = new Map(
    deliveries.map(({ receiver, state }) => [`${receiver}: ${state.replace('_', ' ')}`, state]),
  );
  return [...distinct].map(([text, state]) => (
    <Status key={text} tone={deliveryTone(state)}>
      {text}
    </Status>
  ));
}

export function SilenceButton({
  label,
  labels,
  size = 'compact-sm',
}: {
  label: string;
  labels: Labels;
  size?: string;
}) {
  const [, openForm] = useParam('new');
  const maySilence = useMay('responder');
  return (
    useHasAlertmanager() &&
    maySilence && (
      <Button size={size} onClick={() => openForm(`{${formatMatchers(matchersOf(labels))}}`)}>
        {label}
      </Button>
    )
  );
}
