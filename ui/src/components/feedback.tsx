import { Button, Skeleton, Stack } from '@mantine/core';
import type { UseQueryResult } from '@tanstack/react-query';
import { CircleAlert, CircleCheck, Info, type LucideIcon, SearchX, TriangleAlert } from 'lucide-react';
import { Component, type ReactNode, useState } from 'react';
import type { Envelope } from '../api/client.ts';
import type { Tone } from '../lib/colors.ts';

export function Status({ tone, children }: { tone: Tone; children: ReactNode }) {
  return (
    <span className="status" data-tone={tone}>
      {children}
    </span>
  );
}

export function ErrorText({ children }: { children?: string }) {
  return children ? (
    <div className="toned" data-tone="bad">
      {children}
    </div>
  ) : null;
}

const icons = { good: CircleCheck, warn: TriangleAlert, bad: CircleAlert, info: Info, neutral: Info };

export function Notice({
  tone,
  title,
  action,
  children,
}: {
  tone: Tone;
  title: string;
  action?: ReactNode;
  children?: ReactNode;
}) {
  const Icon = icons[tone];
  return (
    <div className="notice" data-tone={tone} role={tone === 'bad' ? 'alert' : 'status'}>
      <Icon />
      <div className="notice-text">
        <strong>{title}</strong>
        <div>{children}</div>
      </div>
      {action}
    </div>
  );
}

export function Empty({
  icon: Icon = SearchX,
  title,
  action,
  children,
}: {
  icon?: LucideIcon;
  title: string;
  action?: ReactNode;
  children?: ReactNode;
}) {
  return (
    <div className="empty">
      <Icon />
      <b>{title}</b>
      <p>{children}</p>
      {action && <div className="toolbar">{action}</div>}
    </div>
  );
}

export const NoMatches = () => (
  <Empty title="Nothing matches">Change or clear the filters to see more.</Empty>
);

export function Loading() {
  return (
    <Stack gap="sm" p="md" role="status" aria-label="Loading">
      {['35%', '100%', '100%', '70%'].map((width, row) => (
        <Skeleton key={row} h={20} w={width} />
      ))}
    </Stack>
  );
}

export function Warnings({ warnings = [], infos = [] }: Omit<Envelope<unknown>, 'data'>) {
  const isIncomplete = (text: string) => text.includes('incomplete');
  const kinds: [Tone, string, string[]][] = [
    ['bad', 'Incomplete result: some data is missing', warnings.filter(isIncomplete)],
    ['warn', 'Warning', warnings.filter((text) => !isIncomplete(text))],
    ['info', 'Note', infos],
  ];
  return kinds
    .filter(([, , texts]) => texts.length > 0)
    .map(([tone, title, texts]) => (
      <Notice key={tone} tone={tone} title={title}>
        {texts.map((text) => (
          <p key={text}>{text}</p>
        ))}
      </Notice>
    ));
}

interface RequestProps<T> {
  query: UseQueryResult<Envelope<T>>;
  /** Completes "Failed to load …". */
  what: string;
}

/** The error and the warnings of a request. */
export function RequestNotices<T>({ query, what }: RequestProps<T>) {
  // TanStack Query clears the error during each retry, which would make the notice flicker.
  const [lastError, setLastError] = useState(query.error);
  if (query.error && query.error !== lastError) setLastError(query.error);
  return (
    <>
      {query.errorUpdatedAt > query.dataUpdatedAt && (
        <Notice
          tone="bad"
          title={query.data ? `Failed to refresh ${what}; showing outdated data` : `Failed to load ${what}`}
          action={
            <Button size="xs" onClick={() => query.refetch()}>
              Retry
            </Button>
          }
        >
          {lastError?.message}
        </Notice>
      )}
      <Warnings {...query.data} />
    </>
  );
}

/** Renders a response, with its loading and error states. */
export function Loaded<T>({ query, what, children }: RequestProps<T> & { children: (data: T) => ReactNode }) {
  return (
    <>
      <RequestNotices query={query} what={what} />
      {query.data ? children(query.data.data) : !query.isFetched && <Loading />}
    </>
  );
}

export class ErrorBoundary extends Component<{ children: ReactNode }, { error?: Error }> {
  override state: { error?: Error } = {};

  static getDerivedStateFromError(error: Error) {
    return { error };
  }

  override render() {
    if (!this.state.error) return this.props.children;
    return (
      <Notice
        tone="bad"
        title="Failed to display this page"
        action={
          <Button size="xs" onClick={() => location.reload()}>
            Reload
          </Button>
        }
      >
        {this.state.error.message}
      </Notice>
    );
  }
}
