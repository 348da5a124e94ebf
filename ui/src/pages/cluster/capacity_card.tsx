import { NativeSelect } from '@mantine/core';
import { useState } from 'react';
import { Loaded, Status } from '../../components/feedback.tsx';
import { Card } from '../../components/layout.tsx';
import { formatBytes, formatValue, plural } from '../../lib/format.ts';
import { type Capacity, type Change, type NodeLoad, useCapacity } from './capacity.ts';
import { type GraphedNode, UseGraphs } from './use_graphs.tsx';

const addedNodes = [1, 2, 3, 6];

export function CapacityCard({ capacity, nodes }: { capacity: Capacity; nodes: GraphedNode[] }) {
  const [chosen, choose] = useState('');
  const removable = capacity.nodes.length > 1 ? capacity.nodes : [];
  const changes = new Map<string, Change>([
    ...addedNodes.map((count) => [`Add ${plural(count, 'node')}`, { add: `${count}` }] as const),
    ...removable.map(({ node }) => [`Remove ${node}`, { without: node }] as const),
  ]);
  const change = changes.get(chosen);
  return (
    <Card
      title="Capacity"
      aside={
        <NativeSelect
          size="xs"
          aria-label="Preview a change"
          value={change ? chosen : ''}
          onChange={(event) => choose(event.currentTarget.value)}
          data={[{ value: '', label: 'Preview a change' }, ...changes.keys()]}
        />
      }
    >
      <div className="capacity">
        <div>
          <p>
            {/* Only the verdict at the top of the page may say that all is well. */}
            {capacity.state === 'warning' && <Status tone="warn">warning</Status>}{' '}
            <strong>{capacity.summary}.</strong>
          </p>
          <ul>
            {capacity.details.map((text) => (
              <li key={text}>{text}.</li>
            ))}
          </ul>
        </div>
        {change && <Forecast change={change} />}
        <UseGraphs nodes={nodes} events={capacity.events} />
      </div>
    </Card>
  );
}

const percent = (used: number, limit: number) => `${Math.round((100 * used) / limit)}%`;

const columns: [title: string, text: (load: NodeLoad) => string][] = [
  ['Series', ({ series }) => formatValue(series, 3)],
  ['Memory', ({ memoryBytes, memoryLimitBytes }) => percent(memoryBytes, memoryLimitBytes)],
  ['Disk', ({ diskBytes, diskLimitBytes }) => percent(diskBytes, diskLimitBytes)],
];

/** Each node before and after the change. */
export function Forecast({ change }: { change: Change }) {
  return (
    <Loaded query={useCapacity(change)} what="the forecast">
      {({ nodes, change: moves }) => (
        <table className="forecast">
          <caption>
            To move: {plural(moves?.replicasToMove ?? 0, 'replica')}, about{' '}
            {formatBytes(moves?.bytesToMove ?? 0)}. {moves?.summary}.{' '}
            {moves?.replicasWithoutRoom ? (
              <strong>No node has room for {plural(moves.replicasWithoutRoom, 'replica')}.</strong>
            ) : null}
          </caption>
          <thead>
            <tr>
              <th>Node</th>
              {columns.map(([title]) => (
                <th key={title}>{title}</th>
              ))}
            </tr>
          </thead>
          <tbody>
            {nodes.map(({ node, now, after }) => (
              <tr key={node}>
                <td>{node}</td>
                {columns.map(([title, text]) => (
                  <td key={title}>
                    {now ? text(now) : '–'} → {after ? text(after) : '–'}
                  </td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </Loaded>
  );
}
