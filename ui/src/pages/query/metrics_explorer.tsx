import { Drawer, Stack } from '@mantine/core';
import { useState } from 'react';
import { Link } from 'wouter';
import { useApi } from '../../api/hooks.ts';
import { FilterInput } from '../../components/controls.tsx';
import { type Column, DataTable, textColumn } from '../../components/data_table.tsx';
import { Loaded } from '../../components/feedback.tsx';
import { Card } from '../../components/layout.tsx';
import { compileFilter, seriesName } from '../../lib/matchers.ts';
import { pageLink } from '../../lib/url_state.ts';
import { describe as describeIn, suggestion } from './expression.ts';
import { useAllMetadata } from './use_metadata.ts';

export function MetricsExplorer({
  opened,
  onClose,
  onPick,
}: {
  opened: boolean;
  onClose: () => void;
  onPick: (expr: string) => void;
}) {
  const [filter, setFilter] = useState('');
  const names = useApi<string[]>('label/__name__/values', {}, { enabled: opened });
  const metadata = useAllMetadata(opened).data?.data;
  const describe = (name: string) => describeIn(metadata, name);
  const matches = compileFilter(filter);
  const columns: Column<string>[] = [
    {
      title: 'Metric',
      cell: (name) => (
        <>
          <button type="button" className="link" onClick={() => onPick(seriesName({ __name__: name }))}>
            <code>{name}</code>
          </button>
          <p className="muted">{describe(name)?.help}</p>
        </>
      ),
    },
    textColumn('Type', (name) => describe(name)?.type ?? '', 76),
    {
      title: 'Insert',
      width: 96,
      cell: (name) => {
        const offered = suggestion(name, seriesName({ __name__: name }), describe(name)?.type);
        return (
          offered && (
            <button type="button" className="link" onClick={() => onPick(offered.expr)}>
              {offered.label}
            </button>
          )
        );
      },
    },
    {
      title: 'Explore',
      width: 50,
      cell: (name) => <Link href={pageLink('/explore', { metric: name })}>Labels</Link>,
    },
  ];
  return (
    <Drawer opened={opened} onClose={onClose} title="Metrics explorer">
      <Stack gap="xs">
        <div>
          <FilterInput label="Search names and help texts" value={filter} onChange={setFilter} />
        </div>
        <Loaded query={names} what="metric names">
          {(all) => (
            <Card>
              <DataTable
                label="Metrics"
                rows={all.filter((name) => matches({}, `${name} ${describe(name)?.help ?? ''}`))}
                columns={columns}
                maxHeight="calc(100dvh - 126px)"
              />
            </Card>
          )}
        </Loaded>
      </Stack>
    </Drawer>
  );
}
