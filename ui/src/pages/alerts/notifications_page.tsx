import { Send } from 'lucide-react';
import { useAlertmanager } from '../../api/hooks.ts';
import type { AlertDeliveries, Notification } from '../../api/types.ts';
import { FilterInput, StateFilter } from '../../components/controls.tsx';
import {
  Empty,
  ErrorText,
  Loaded,
  Loading,
  NoMatches,
  RequestNotices,
  Status,
} from '../../components/feedback.tsx';
import { Card, PageHeader, ShowMore } from '../../components/layout.tsx';
import { LabelChips, RelativeTime } from '../../components/values.tsx';
import { formatCount, plural } from '../../lib/format.ts';
import { compileFilter } from '../../lib/matchers.ts';
import { useParam } from '../../lib/url_state.ts';
import { AlertmanagerRequired } from './alertmanager_required.tsx';
import { commonLabels } from './merge_alerts.ts';
import { NotifiedAlerts } from './notified_alerts.tsx';
import { type Retry, retriesOf } from './retries.ts';
import { ShadowCards } from './shadow_cards.tsx';

const tones = { delivered: 'good', failed: 'bad', not_sent: 'info' } as const;

const outcomeText = ({ outcome }: Notification) => outcome.replace('_', ' ');

const limit = 1_000;
const noneYet = (
  <Empty icon={Send} title="No notifications yet">
    A notification enters the history when it is delivered or its retries have ended.
  </Empty>
);

export function NotificationsPage() {
  return (
    <>
      <PageHeader
        title="Notifications"
        description={`Notifications that are being retried, and up to ${formatCount(limit)} delivered or failed ones, newest first.`}
      />
      <ShadowCards />
      <AlertmanagerRequired>
        <History />
      </AlertmanagerRequired>
    </>
  );
}

function History() {
  const query = useAlertmanager<Notification[]>('notifications', { limit }, { refreshMs: 10_000 });
  const delivery = useAlertmanager<AlertDeliveries[]>('alerts/delivery');
  const [filter, setFilter] = useParam('filter');
  const [state, setState] = useParam('state');
  const matches = compileFilter(filter);
  const matching = (query.data?.data ?? []).filter(({ receiver, integration, groupLabels, alerts, error }) =>
    alerts.some(({ labels }) => matches({ receiver, integration, ...groupLabels, ...labels }, error)),
  );
  const retries = retriesOf(delivery.data?.data ?? []);
  const matchingRetries = retries.filter(({ receiver, integration = '', alerts, error }) =>
    alerts.some((labels) => matches({ receiver, integration, ...labels }, error)),
  );
  const shownRetries = !state || state === 'failed' ? matchingRetries : [];
  const shown = matching.filter((entry) => !state || outcomeText(entry) === state);
  const hasUnsent = query.data?.data.some(({ outcome }) => outcome === 'not_sent');
  return (
    <>
      <div className="toolbar">
        <FilterInput
          label="Filter notifications"
          example={'receiver="on-call"'}
          value={filter}
          onChange={setFilter}
        />
        <StateFilter
          states={['delivered', 'failed', ...(hasUnsent ? ['not sent'] : [])]}
          itemStates={[...matchingRetries.map(() => 'failed'), ...matching.map(outcomeText)]}
          value={state}
          onChange={setState}
        />
      </div>
      <RequestNotices query={delivery} what="the notifications that are being retried" />
      {shownRetries.length > 0 && <Retries retries={shownRetries} />}
      <Loaded query={query} what="the notification history">
        {(all) => {
          if (shown.length === 0 && shownRetries.length > 0) return null;
          if (shown.length === 0 && !delivery.isFetched) return <Loading />;
          return <Card>{all.length + retries.length === 0 ? noneYet : <Rows notifications={shown} />}</Card>;
        }}
      </Loaded>
    </>
  );
}

function Retries({ retries }: { retries: Retry[] }) {
  return (
    <Card title="Being retried">
      <ShowMore items={retries} first={10}>
        {({ id, receiver, integration, alerts, error, nextAttemptAt }) => (
          <div key={id} className="list-row">
            <div style={{ width: 84 }}>
              <Status tone="bad">retrying</Status>
            </div>
            <div className="list-main">
              <p className="toolbar">
                <b>{receiver}</b> <LabelChips labels={commonLabels(alerts)} />
              </p>
              {alerts.length > 1 && (
                <NotifiedAlerts
                  groupLabels={commonLabels(alerts)}
                  firing={alerts.length}
                  resolved={0}
                  alerts={alerts.slice(0, 5).map((labels) => ({ labels, status: 'firing' }))}
                />
              )}
              <p className="muted">
                {plural(alerts.length, 'alert')} · {integration}
              </p>
              <ErrorText>{error}</ErrorText>
            </div>
            {nextAttemptAt && (
              <span className="muted">
                next attempt <RelativeTime time={nextAttemptAt} />
              </span>
            )}
          </div>
        )}
      </ShowMore>
    </Card>
  );
}

function Rows({ notifications }: { notifications: Notification[] }) {
  if (notifications.length === 0) return <NoMatches />;
  return (
    <ShowMore items={notifications} first={30}>
      {(entry) => (
        <div key={entry.id} className="list-row">
          <div style={{ width: 84 }}>
            <Status tone={tones[entry.outcome]}>{outcomeText(entry)}</Status>
          </div>
          <div className="list-main">
            <p className="toolbar">
              <b>{entry.receiver}</b> <LabelChips labels={entry.groupLabels} />
            </p>
            <NotifiedAlerts {...entry} />
            <p className="muted">
              {entry.firing} firing, {entry.resolved} resolved · {entry.reason} · {entry.integration} from{' '}
              {entry.node}
            </p>
            <ErrorText>{entry.error}</ErrorText>
          </div>
          <span className="muted">
            <RelativeTime time={entry.time} />
          </span>
        </div>
      )}
    </ShowMore>
  );
}
