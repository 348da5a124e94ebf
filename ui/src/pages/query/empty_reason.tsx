/** "Why is this empty?", for the Query page, Explore, dashboard panels and the alert editor. */
import { Button } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { postAs } from '../../api/client.ts';
import { useSession } from '../../api/session.ts';
import { Empty } from '../../components/feedback.tsx';

interface Reason {
  expr: string;
  cause: string;
  message: string;
  suggestion?: string;
}

/** As the query API takes them, in seconds. */
export type Times = { start: number; end: number; step: number } | { time: number };

export interface EmptyQuery {
  expr: string;
  times: Times;
  tenant?: string;
}

/** A graph that refreshes requests the reason at most once a minute. */
export function useEmptyReason({ expr, times, tenant }: EmptyQuery) {
  const minutes = Object.values(times).map((seconds) => Math.floor(seconds / 60));
  const { restrictions } = useSession();
  const { data, error } = useQuery({
    queryKey: ['empty reason', expr, tenant, minutes],
    queryFn: ({ signal }) =>
      postAs<Reason | null>(tenant, 'explore/empty', { query: expr, ...times }, signal),
    placeholderData: (previous, query) => (query?.queryKey[1] === expr ? previous : undefined),
    gcTime: 5_000,
  });
  if (error) return { message: `Failed to find the reason: ${error.message}` };
  if (!data) return { message: 'Looking for the reason…' };
  if (!data.data) return { message: 'The query returns series by now. Run it again.' };
  const { cause, message } = data.data;
  const mayBeHidden = restrictions.length > 0 && ['metric', 'matcher'].includes(cause);
  return {
    ...data.data,
    message: mayBeHidden ? `${message} You see only ${restrictions.join(' and ')}.` : message,
  };
}

/** `onUse` takes the corrected query. */
export function EmptyReason({
  title = 'No data',
  onUse,
  ...query
}: EmptyQuery & { title?: string; onUse?: (expr: string) => void }) {
  const { expr, message, suggestion }: Partial<Reason> = useEmptyReason(query);
  return (
    <Empty
      title={title}
      action={
        suggestion && (
          <>
            <code className="chip">{suggestion}</code>
            {onUse && (
              <Button size="xs" onClick={() => onUse(suggestion)}>
                Use this query
              </Button>
            )}
          </>
        )
      }
    >
      {expr && (
        <>
          <code>{expr}</code> returns nothing.
          <br />
        </>
      )}
      {message}
    </Empty>
  );
}
