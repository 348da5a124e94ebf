import { Link } from 'wouter';
import { encodeParams, request } from '../../api/client.ts';
import { type Gap, useGaps } from '../../api/gaps.ts';
import { ConfirmButton } from '../../components/controls.tsx';
import { RequestNotices, Status } from '../../components/feedback.tsx';
import { Card, ShowMore } from '../../components/layout.tsx';
import { plural } from '../../lib/format.ts';
import { runbookLink } from '../../lib/runbooks.ts';
import { formatDuration, formatTime } from '../../lib/time.ts';
import { useTimeZone } from '../../lib/url_state.ts';

/** Renders nothing for a cluster without gaps. */
export function GapsCard() {
  const query = useGaps(true, 5_000);
  const gaps = (query.data?.data ?? []).toSorted((a, b) => b.maxTime - a.maxTime);
  if (gaps.length === 0) return null;
  return (
    <>
      <RequestNotices query={query} what="the gaps" />
      <Card
        title="Known gaps"
        aside={<Link href={runbookLink('docs/troubleshoot/gaps.md')}>What to do about them</Link>}
      >
        <ShowMore items={gaps} first={5}>
          {(gap) => <GapRow key={gap.id} gap={gap} />}
        </ShowMore>
      </Card>
    </>
  );
}

function GapRow({ gap: { id, cause, description, lost, minTime, maxTime, shards } }: { gap: Gap }) {
  const [zone] = useTimeZone();
  const end = `${formatTime(maxTime, zone)} ${zone}`;
  const time =
    minTime === 0
      ? `Before ${end}`
      : `${formatTime(minTime, zone)} to ${end} (${formatDuration(1000 * Math.ceil((maxTime - minTime) / 1000), 2)})`;
  const accept = () => request('api/v1/cluster/gaps/accept', { method: 'POST', body: encodeParams({ id }) });
  return (
    <div className="list-row">
      <Status tone={lost ? 'bad' : 'warn'}>{lost ? 'lost' : 'missing'}</Status>
      <div className="list-main">
        <b>{description}</b>
        <p className="muted">
          {time} · {shards ? plural(shards.length, 'shard') : 'any shard'} · <code>{cause}</code> ·{' '}
          <code>{id}</code>
        </p>
      </div>
      <ConfirmButton
        label="Accept"
        title={`Accept gap ${id}?`}
        action={accept}
        command={`gaps --accept ${id}`}
      >
        The samples stay missing, and results for that time no longer warn of it.
      </ConfirmButton>
    </div>
  );
}
