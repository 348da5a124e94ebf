import type { Labels } from '../../api/types.ts';
import { LabelChips } from '../../components/values.tsx';
import { plural } from '../../lib/format.ts';

export interface NotifiedGroup {
  groupLabels: Labels;
  firing: number;
  resolved: number;
  /** Only the first few. */
  alerts: { labels: Labels; status: string }[];
}

/** The alerts of a notification, without the labels that its heading shows. */
export function NotifiedAlerts({ groupLabels, firing, resolved, alerts }: NotifiedGroup) {
  const unlisted = firing + resolved - alerts.length;
  return (
    <>
      {alerts.map(({ labels, status }, at) => (
        <div key={at} className="notified-alert">
          <span className="toned" data-tone={status === 'firing' ? 'bad' : 'good'}>
            {status}
          </span>
          <LabelChips
            labels={Object.fromEntries(
              Object.entries(labels).filter(([name]) => !Object.hasOwn(groupLabels, name)),
            )}
          />
        </div>
      ))}
      {unlisted > 0 && <p className="muted">and {plural(unlisted, 'more alert')}</p>}
    </>
  );
}
