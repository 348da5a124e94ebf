import { Stack } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { type Envelope, get, post } from '../../api/client.ts';
import { useApi, useFlags } from '../../api/hooks.ts';
import type { Series } from '../../api/types.ts';
import { ConfirmButton } from '../../components/controls.tsx';
import { Loaded } from '../../components/feedback.tsx';
import { ExpressionLink } from '../../components/values.tsx';
import { formatCount } from '../../lib/format.ts';
import { labelValue, quoteName, withMatcher } from '../../lib/matchers.ts';
import { pageLink } from '../../lib/url_state.ts';
import { type Count, Ranking } from './ranking.tsx';

type Vector = { result: Series[] };

export const valueLink = (match: string, name: string, value: string) =>
  pageLink('/tsdb-status', { match: withMatcher(match, name, value) });
export const labelLink = (match: string, label: string) => pageLink('/tsdb-status', { match, label });

const numberOf = (series?: Series) => Number(series?.value?.[1] ?? 0);

/** Counts one label at a time, to leave the server's query slots to others. */
async function countLabelValues(selector: string, signal: AbortSignal): Promise<Envelope<Count[]>> {
  const names = await get<string[]>(
    'labels',
    { 'match[]': selector, start: Date.now() / 1000 - 300 },
    signal,
  );
  const warnings = new Set(names.warnings);
  const counts: Count[] = [];
  for (const name of names.data) {
    const label = quoteName(name);
    const response = await post<Vector>(
      'query',
      { query: `count(group by (${label}) (${selector.slice(0, -1)}, ${label}!=""}))` },
      signal,
    );
    for (const warning of response.warnings ?? []) warnings.add(warning);
    counts.push({ name, value: numberOf(response.data.result[0]) });
  }
  return { data: counts.filter(({ value }) => value > 0), warnings: [...warnings] };
}

export function Drilldown({ selector, match, label }: { selector: string; match: string; label: string }) {
  const total = useApi<Vector>('query', { query: `count(${selector})` });
  const labels = useQuery({
    queryKey: ['label counts', selector],
    queryFn: ({ signal }) => countLabelValues(selector, signal),
  });
  const canDelete = useFlags().data?.data['web.enable-admin-api'] === 'true';
  return (
    <Loaded query={total} what="the series count">
      {({ result }) => (
        <>
          <div className="toolbar">
            <p style={{ flex: 1 }}>
              <b>{formatCount(numberOf(result[0]))} active series</b> match{' '}
              <ExpressionLink expr={selector} tab="table" />
            </p>
            {canDelete && match && (
              <ConfirmButton
                label="Delete series"
                title="Delete these series?"
                action={() => post('admin/tsdb/delete_series', { 'match[]': selector })}
              >
                All samples of <code>{selector}</code>, including those of inactive series, are deleted on
                every node. This cannot be undone.
              </ConfirmButton>
            )}
          </div>
          <div className="columns">
            <Stack>
              <Loaded query={labels} what="label counts">
                {(counts) => (
                  <Ranking
                    title="Labels"
                    unit="Values"
                    counts={counts}
                    link={(name) => labelLink(match, name)}
                  />
                )}
              </Loaded>
            </Stack>
            {[...new Set([label || 'instance', '__name__', 'job'])].map((name) => (
              <SeriesByLabel key={name} selector={selector} match={match} label={name} />
            ))}
          </div>
        </>
      )}
    </Loaded>
  );
}

function SeriesByLabel({ selector, match, label }: { selector: string; match: string; label: string }) {
  const query = useApi<Vector>('query', { query: `topk(500, count by (${quoteName(label)}) (${selector}))` });
  return (
    <Stack>
      <Loaded query={query} what={`the values of ${label}`}>
        {({ result }) => (
          <Ranking
            title={`Series by ${label === '__name__' ? 'metric' : label}`}
            unit="Series"
            counts={result.map((series) => ({
              name: labelValue(series.metric, label),
              value: numberOf(series),
            }))}
            link={(value) => valueLink(match || selector, label, value)}
          />
        )}
      </Loaded>
    </Stack>
  );
}
