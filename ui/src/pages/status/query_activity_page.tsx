import { Activity } from 'lucide-react';
import { useApi } from '../../api/hooks.ts';
import { type Column, DataTable, numberColumn, textColumn } from '../../components/data_table.tsx';
import { Empty, Loaded } from '../../components/feedback.tsx';
import { Card, PageHeader } from '../../components/layout.tsx';
import { ExpressionLink } from '../../components/values.tsx';
import { formatCount, formatSeconds, formatValue } from '../../lib/format.ts';
import { formatDuration } from '../../lib/time.ts';

interface Query {
  query: string;
  rangeSeconds: number;
  source: string;
}
interface RunningQuery extends Query {
  node: string;
  elapsedSeconds: number;
}
interface QueryCost extends Query {
  count: number;
  errors: number;
  totalSeconds: number;
  maxSeconds: number;
  samples: number;
}

const queryColumn: Column<Query> = {
  title: 'Query',
  cell: ({ query, rangeSeconds, source }) => (
    <>
      <ExpressionLink expr={query} tab={rangeSeconds ? 'graph' : 'table'} />
      <p className="muted">
        {rangeSeconds ? `${formatDuration(rangeSeconds * 1000, 2)} range` : 'Instant'}
        {source && ` · ${source}`}
      </p>
    </>
  ),
};

const runningColumns: Column<RunningQuery>[] = [
  queryColumn,
  textColumn('Node', (row) => row.node, 120),
  numberColumn('Elapsed', (row) => row.elapsedSeconds, formatSeconds),
];

const costColumns: Column<QueryCost>[] = [
  queryColumn,
  numberColumn('Runs', (row) => row.count, formatCount, 56),
  numberColumn('Errors', (row) => row.errors, formatCount, 56),
  numberColumn(
    'Samples',
    (row) => row.samples,
    (count) => formatValue(count, 3),
    68,
  ),
  numberColumn('Average', (row) => row.totalSeconds / row.count, formatSeconds, 68),
  numberColumn('Slowest', (row) => row.maxSeconds, formatSeconds, 68),
  numberColumn('Total', (row) => row.totalSeconds, formatSeconds, 68),
];

export function QueryActivityPage() {
  const query = useApi<{ running: RunningQuery[]; top: QueryCost[] }>(
    'status/queries',
    {},
    { refreshMs: 3_000 },
  );
  return (
    <>
      <PageHeader
        title="Query activity"
        description="Queries from dashboards, API clients and rules, on all nodes."
      />
      <Loaded query={query} what="query activity">
        {({ running, top }) => (
          <>
            <Card title="Running now">
              <DataTable
                label="Running queries"
                rows={running}
                columns={runningColumns}
                maxHeight={300}
                empty={<p className="list-row muted">No query is running.</p>}
              />
            </Card>
            <Card title="Most expensive" aside="By total time in the last 30 to 60 minutes">
              <DataTable
                label="Most expensive queries"
                rows={top}
                columns={costColumns}
                empty={
                  <Empty icon={Activity} title="No recent queries">
                    Queries appear here when they finish.
                  </Empty>
                }
              />
            </Card>
          </>
        )}
      </Loaded>
    </>
  );
}
