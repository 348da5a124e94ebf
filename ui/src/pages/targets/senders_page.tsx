import { Split } from 'lucide-react';
import { useApi } from '../../api/hooks.ts';
import type { Labels } from '../../api/types.ts';
import { type Column, DataTable, numberColumn, textColumn } from '../../components/data_table.tsx';
import { Empty, Loaded, Status } from '../../components/feedback.tsx';
import { Card, PageHeader } from '../../components/layout.tsx';
import { RelativeTime } from '../../components/values.tsx';
import { formatCount } from '../../lib/format.ts';

interface Sender {
  site: Labels;
  sender: string;
  series: number;
  seriesInUse: number;
  newestMs: number;
}

/** Longer than the scrape interval of any usual job. */
const silentMs = 150_000;

function State({ seriesInUse, newestMs }: Sender) {
  if (Date.now() - newestMs > silentMs) return <Status tone="warn">silent</Status>;
  return seriesInUse > 0 ? <Status tone="good">in use</Status> : <Status tone="neutral">standby</Status>;
}

const columns: Column<Sender>[] = [
  textColumn('Sender', ({ sender }) => sender),
  { title: 'State', cell: (sender) => <State {...sender} />, width: 100 },
  numberColumn('Series sent', ({ series }) => series, formatCount, 100),
  numberColumn('Series in use', ({ seriesInUse }) => seriesInUse, formatCount, 100),
  { title: 'Newest sample', cell: ({ newestMs }) => <RelativeTime time={newestMs} />, width: 130 },
];

const siteName = ({ site }: Sender) =>
  Object.entries(site)
    .map(([name, value]) => `${name}=${JSON.stringify(value)}`)
    .join(', ') || 'Without a cluster, site or prometheus label';

export function SendersPage() {
  const query = useApi<Sender[]>('status/senders', {}, { refreshMs: 10_000 });
  return (
    <>
      <PageHeader
        title="Senders"
        description="Redundant remote write senders by site. Each target's series are stored from one of them."
      />
      <Loaded query={query} what="senders">
        {(senders) =>
          senders.length === 0 ? (
            <Empty icon={Split} title="No redundant senders">
              Set <code>ha_senders</code> in the policy file, and give each sender its own value of the
              replica label.
            </Empty>
          ) : (
            [...new Set(senders.map(siteName))].map((site) => (
              <Card key={site} title={site}>
                <DataTable
                  label={`Senders of ${site}`}
                  rows={senders.filter((one) => siteName(one) === site)}
                  columns={columns}
                />
              </Card>
            ))
          )
        }
      </Loaded>
    </>
  );
}
