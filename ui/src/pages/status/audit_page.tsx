import { useQuery } from '@tanstack/react-query';
import { ScrollText } from 'lucide-react';
import { getList } from '../../api/client.ts';
import { FilterInput } from '../../components/controls.tsx';
import { type Column, DataTable, textColumn } from '../../components/data_table.tsx';
import { Empty, Loaded, Status } from '../../components/feedback.tsx';
import { Card, PageHeader } from '../../components/layout.tsx';
import { RelativeTime } from '../../components/values.tsx';
import { useParam } from '../../lib/url_state.ts';

interface AuditEntry {
  time: string;
  user: string;
  action: string;
  subject: string;
  outcome: 'done' | 'failed' | 'denied';
  node: string;
  clientIP: string;
}

const tones = { done: 'good', failed: 'bad', denied: 'warn' } as const;

const columns: Column<AuditEntry>[] = [
  { title: 'Time', cell: ({ time }) => <RelativeTime time={time} />, width: 110 },
  textColumn('User', ({ user }) => user, 160),
  textColumn('Change', ({ action, subject }) => `${action.replaceAll('_', ' ')} ${subject}`),
  { title: 'Outcome', cell: ({ outcome }) => <Status tone={tones[outcome]}>{outcome}</Status>, width: 90 },
  textColumn('Node', ({ node }) => node, 120),
  textColumn('Client', ({ clientIP }) => clientIP, 120),
];

export function AuditPage() {
  const [filter, setFilter] = useParam('filter');
  const query = useQuery({
    queryKey: ['audit'],
    queryFn: ({ signal }) => getList<AuditEntry>('api/v1/access/audit?limit=10000', signal),
    refetchInterval: 10_000,
  });
  const matches = (entry: AuditEntry) =>
    Object.values(entry)
      .join(' ')
      .replaceAll('_', ' ')
      .toLowerCase()
      .includes(filter.replaceAll('_', ' ').toLowerCase());
  return (
    <>
      <PageHeader
        title="Audit log"
        description="Changes that users made or tried on any node, for up to 90 days."
      />
      <div className="toolbar">
        <FilterInput label="Filter entries" example="drain" value={filter} onChange={setFilter} />
      </div>
      <Loaded query={query} what="the audit log">
        {(entries) => (
          <Card>
            <DataTable
              label="Audit log"
              rows={entries.filter(matches)}
              columns={columns}
              empty={
                <Empty icon={ScrollText} title="No entries">
                  Silences, deletions, reloads and changes of the cluster appear here.
                </Empty>
              }
            />
          </Card>
        )}
      </Loaded>
    </>
  );
}
