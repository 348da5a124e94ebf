import { useQuery } from '@tanstack/react-query';
import { postAs } from '../../api/client.ts';
import type { Labels, Series } from '../../api/types.ts';
import { Notice } from '../../components/feedback.tsx';
import { useEmptyReason } from '../query/empty_reason.tsx';
import { type SelectorUse, selectorsOf } from '../query/expression.ts';
import { rangeAdvice, sampleIntervalMs } from './advice.ts';
import type { Scope } from './requests.ts';

const selectorsMax = 20;

async function inspect(
  selector: string,
  hasRange: boolean,
  { start, end, tenant }: Scope,
  signal: AbortSignal,
) {
  const found = await postAs<Labels[]>(
    tenant,
    'series',
    { 'match[]': selector, start, end, limit: 1 },
    signal,
  );
  // With a warning, the series may be on an unreachable node.
  if (found.data.length === 0 || !hasRange)
    return { isEmpty: found.data.length === 0 && !found.warnings?.length };
  const { data } = await postAs<{ result: Series[] }>(
    tenant,
    'query',
    { query: `${selector}[20m]`, time: end, limit: 10 },
    signal,
  );
  return { isEmpty: false, intervalMs: sampleIntervalMs(data.result) };
}

function Reason({ selector, scope: { end, tenant } }: { selector: string; scope: Scope }) {
  return useEmptyReason({ expr: selector, times: { time: end }, tenant }).message;
}

function Warning({ use, scope }: { use: SelectorUse; scope: Scope }) {
  const { selector, range, calls } = use;
  const { data } = useQuery({
    queryKey: ['selector', selector, range !== '', scope],
    queryFn: ({ signal }) => inspect(selector, range !== '', scope, signal),
    staleTime: Infinity,
    retry: false,
  });
  if (data?.isEmpty)
    return (
      <Notice tone="warn" title={`${selector} matches no series in this range`}>
        {calls.some((call) => call.startsWith('absent')) && 'It is absent all the time. '}
        <Reason selector={selector} scope={scope} />
      </Notice>
    );
  const advice = data?.intervalMs ? rangeAdvice(use, data.intervalMs) : undefined;
  return (
    advice && (
      <Notice tone="warn" title={`[${range}] is too short for ${selector}`}>
        {advice}
      </Notice>
    )
  );
}

export function SelectorWarnings({ expr, scope }: { expr: string; scope: Scope }) {
  const distinct = new Map(selectorsOf(expr).map((use) => [`${use.selector} ${use.range}`, use]));
  return [...distinct]
    .slice(0, selectorsMax)
    .map(([key, use]) => <Warning key={key} use={use} scope={scope} />);
}
