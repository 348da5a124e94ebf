import { Progress } from '@mantine/core';
import { ChartBar } from 'lucide-react';
import type { ReactNode } from 'react';
import { Link } from 'wouter';
import { type Column, DataTable, numberColumn } from '../../components/data_table.tsx';
import { Empty } from '../../components/feedback.tsx';
import { Card } from '../../components/layout.tsx';
import { formatCount } from '../../lib/format.ts';

export interface Count {
  name: string;
  value: number;
}

type Row = Count & { size: number };

interface Props {
  title: string;
  aside?: ReactNode;
  unit: string;
  empty?: string;
  counts: Count[];
  /** The active series among `counts`, which then decide the order. A name may come several times. */
  active?: Count[];
  link: (name: string) => string;
  format?: (value: number) => string;
}

/** The largest counts first, each with a bar and a link that drills down. */
export function Ranking({
  title,
  aside,
  unit,
  empty = 'No active series',
  counts,
  active,
  link,
  format = formatCount,
}: Props) {
  const activeByName = new Map<string, number>();
  for (const { name, value } of active ?? []) activeByName.set(name, (activeByName.get(name) ?? 0) + value);
  const rows = counts
    .map((count) => ({ ...count, size: active ? (activeByName.get(count.name) ?? 0) : count.value }))
    .sort((a, b) => b.size - a.size || b.value - a.value || a.name.localeCompare(b.name));
  const columns: Column<Row>[] = [
    {
      title: 'Name',
      cell: ({ name, size }) => (
        <>
          <Link href={link(name)} style={{ textDecoration: 'none' }} onClick={() => scrollTo(0, 0)}>
            <code>{name || '(not set)'}</code>
          </Link>
          <Progress
            aria-hidden
            size={3}
            mt={2}
            color="ember.5"
            bg="none"
            value={(100 * size) / (rows[0]?.size || 1)}
          />
        </>
      ),
    },
    ...(active ? [numberColumn<Row>('Active', ({ size }) => size, format)] : []),
    numberColumn(unit, ({ value }) => value, format),
  ];
  return (
    <Card title={title} aside={aside}>
      <DataTable
        label={title}
        rows={rows}
        columns={columns}
        maxHeight={345}
        empty={<Empty icon={ChartBar} title={empty} />}
      />
    </Card>
  );
}
