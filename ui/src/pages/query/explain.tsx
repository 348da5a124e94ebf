import type { NodeStats, QueryData } from '../../api/types.ts';
import { type Column, DataTable, numberColumn, textColumn } from '../../components/data_table.tsx';
import { Empty, Status } from '../../components/feedback.tsx';
import { Card } from '../../components/layout.tsx';
import { formatBytes, formatCount, formatSeconds, plural } from '../../lib/format.ts';
import { type PlanNode, parsePlan } from './plan.ts';

const columns: Column<NodeStats>[] = [
  textColumn('Node', (call) => call.node, 100),
  {
    title: 'Request',
    cell: (call) => (
      <>
        <span className="muted">{call.pushedDown ? 'Evaluate' : 'Read'}</span> <code>{call.expr}</code>
      </>
    ),
  },
  numberColumn('Shards', (call) => call.shardsAsked, formatCount, 56),
  numberColumn('Series', (call) => call.series, formatCount, 70),
  numberColumn('Samples', (call) => call.samples, formatCount),
  numberColumn('Work', (call) => call.workMs / 1000, formatSeconds, 64),
  numberColumn('Latency', (call) => call.ms / 1000, formatSeconds, 64),
  numberColumn('Transferred', (call) => call.bytes, formatBytes),
];

export function Explain({ data }: { data: QueryData }) {
  return (
    <>
      <PlanTree nodes={parsePlan(data.explain ?? '')} />
      <Card title="Work per node" aside="Pushed-down operators run on the nodes that store the data">
        <DataTable
          label="Work per node"
          rows={data.stats?.nodes ?? []}
          columns={columns}
          empty={<Empty title="This query read no stored data" />}
        />
      </Card>
    </>
  );
}

function PlanTree({ nodes }: { nodes: PlanNode[] }) {
  return (
    <ul className="tree">
      {nodes.map(({ kind, expr, isPushedDown, notPushedReason, output, ownMs, children }, position) => (
        <li key={position}>
          <div className="box">
            <div className="toolbar">
              <b>{kind}</b>
              <code style={{ flex: '1 1 200px' }}>{expr}</code>
              {isPushedDown && <Status tone="good">pushed down</Status>}
              {output && (
                <span className="muted">
                  {formatCount(output.series)} series · {plural(output.samples, 'sample')} ·{' '}
                  {formatSeconds(output.ms / 1000)}
                  {ownMs !== undefined && ownMs < output.ms && `, ${formatSeconds(ownMs / 1000)} of it here`}
                </span>
              )}
            </div>
            {notPushedReason && (
              <p className="toned" data-tone="warn">
                Not pushed down: {notPushedReason}
              </p>
            )}
          </div>
          {children.length > 0 && <PlanTree nodes={children} />}
        </li>
      ))}
    </ul>
  );
}
