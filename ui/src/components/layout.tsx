import { Button, Group } from '@mantine/core';
import { Fragment, type ReactNode, useState } from 'react';
import { formatCount } from '../lib/format.ts';

export function PageHeader({
  title,
  description,
  children,
}: {
  title: string;
  description?: ReactNode;
  children?: ReactNode;
}) {
  return (
    <Group justify="space-between" gap="xs">
      <div>
        <h1>{title}</h1>
        <p className="muted">{description}</p>
      </div>
      {children && <div className="toolbar">{children}</div>}
    </Group>
  );
}

export function Card({
  title,
  aside,
  padded,
  children,
}: {
  title?: ReactNode;
  aside?: ReactNode;
  padded?: boolean;
  children: ReactNode;
}) {
  return (
    <section className="card">
      {title && (
        <div className="card-header">
          <h2 className="toolbar">{title}</h2>
          <div className="toolbar muted">{aside}</div>
        </div>
      )}
      {padded ? <div className="padded">{children}</div> : children}
    </section>
  );
}

/** A row of headline figures. */
export function Stats({ values }: { values: Record<string, ReactNode> }) {
  return (
    <dl className="card stats">
      {Object.entries(values).map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** Names and values. Entries without a value are left out. */
export function Facts({ values }: { values: Record<string, ReactNode> }) {
  return (
    <dl className="facts">
      {Object.entries(values)
        .filter(([, value]) => value || value === 0)
        .map(([name, value]) => (
          <Fragment key={name}>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </Fragment>
        ))}
    </dl>
  );
}

/** Renders the first items of a list, and more on request. */
export function ShowMore<T>({
  items,
  first,
  children,
}: {
  items: T[];
  first: number;
  children: (item: T, index: number) => ReactNode;
}) {
  const [count, setCount] = useState(first);
  return (
    <>
      {items.slice(0, count).map(children)}
      {items.length > count && (
        <Button variant="subtle" color="gray" c="dimmed" fullWidth onClick={() => setCount(count + 50)}>
          Show more ({formatCount(items.length - count)} hidden)
        </Button>
      )}
    </>
  );
}
