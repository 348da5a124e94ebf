/** What nodes with --shadow would have sent to external Alertmanagers and remote write receivers. */
import { useApi, useFlags } from '../../api/hooks.ts';
import type { Labels } from '../../api/types.ts';
import { RequestNotices, Status } from '../../components/feedback.tsx';
import { Card, ShowMore } from '../../components/layout.tsx';
import { LabelChips, RelativeTime } from '../../components/values.tsx';
import { plural } from '../../lib/format.ts';

interface ShadowReport {
  node: string;
  alerts: { alertmanager: string; labels: Labels; status: string; time: string }[];
  remoteWrite: string[];
}

const notSent = (
  <div style={{ width: 84 }}>
    <Status tone="info">not sent</Status>
  </div>
);

export function ShadowCards() {
  const enabled = useFlags().data?.data['shadow'] === 'true';
  const query = useApi<ShadowReport[]>('status/shadow', {}, { refreshMs: 5_000, enabled });
  const reports = query.data?.data ?? [];
  const alerts = reports
    .flatMap(({ node, alerts: own }) => own.map((alert) => ({ ...alert, node })))
    .sort((a, b) => b.time.localeCompare(a.time));
  const receivers = [...new Set(reports.flatMap(({ remoteWrite }) => remoteWrite))];
  return (
    <>
      <RequestNotices query={query} what="what shadow mode holds back" />
      {receivers.length > 0 && (
        <Card title="Remote write" aside={plural(receivers.length, 'receiver')}>
          {receivers.map((url) => (
            <div key={url} className="list-row">
              {notSent}
              <div className="list-main">
                <b>{url}</b>
                <p className="muted">Would get every new sample that its write_relabel_configs keep.</p>
              </div>
            </div>
          ))}
        </Card>
      )}
      {alerts.length > 0 && (
        <Card title="Alerts for external Alertmanagers" aside="The latest of each node">
          <ShowMore items={alerts} first={10}>
            {({ node, alertmanager, labels, status, time }) => (
              <div key={JSON.stringify([node, alertmanager, labels])} className="list-row">
                {notSent}
                <div className="list-main">
                  <LabelChips labels={labels} />
                  <p className="muted">
                    {status} · to {alertmanager} from {node}
                  </p>
                </div>
                <span className="muted">
                  <RelativeTime time={time} />
                </span>
              </div>
            )}
          </ShowMore>
        </Card>
      )}
    </>
  );
}
