import { Stack } from '@mantine/core';
import { useQuery } from '@tanstack/react-query';
import { post } from '../../api/client.ts';
import { useApi, useFlags } from '../../api/hooks.ts';
import { ConfirmButton } from '../../components/controls.tsx';
import { Loaded } from '../../components/feedback.tsx';
import { ExpressionLink } from '../../components/values.tsx';
import { formatCount } from '../../lib/format.ts';
import { labelValue, quoteName, withMatcher } from '../../lib/matchers.ts';
import { pageLink } from '../../lib/url_state.ts';
import { MetricCards } from './metric_cards.tsx';
import { Ranking } from './ranking.tsx';
import {
  activeMinutes,
  activeOnly,
  countLabelValues,
  numberOf,
  uncounted,
  type Vector,
} from './series_counts.ts';

export const valueLink = (match: string, name: string, value: string) =>
  pageLink('/tsdb-status', { match: withMatcher(match, name, value) });
export const labelLink = (match: string, label: string) => pageLink('/tsdb-status', { match, label });

export function Drilldown({ selector, match, label }: { selector: string; match: string; label: string }) {
  const count = { query: `count(${selector})`, ...uncounted };
  const active = useApi<Vector>('query', { ...count, ...activeOnly });
  const total = numberOf(useApi<Vector>('query', count).data?.data.result[0]);
  const labels = useQuery({
    queryKey: ['label counts', selector],
    queryFn: ({ signal }) => countLabelValues(selector, Date.now() / 1000, signal),
  });
  const canDelete = useFlags().data?.data['web.enable-admin-api'] === 'true';
  return (
    <Loaded query={active} what="the series count">
      {({ result }) => (
        <>
          <div className="toolbar">
            <p style={{ flex: 1 }}>
              <b>{formatCount(numberOf(result[0]))} active series</b> match{' '}
              <ExpressionLink expr={selector} tab="table" />
              {total > numberOf(result[0]) &&
                `. Another ${formatCount(total - numberOf(result[0]))}, included below, have had no sample for ${activeMinutes} minutes.`}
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
          <MetricCards selector={selector} />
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
              <SeriesByLabel
                key={name}
                selector={selector}
                match={label && name !== label ? selector : match}
                label={name}
              />
            ))}
          </div>
        </>
      )}
    </Loaded>
  );
}

function SeriesByLabel({ selector, match, label }: { selector: string; match: string; label: string }) {
  const query = useApi<Vector>('query', {
    query: `topk(500, count by (${quoteName(label)}) (${selector}))`,
    ...uncounted,
  });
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
            link={(value) => valueLink(match, label, value)}
          />
        )}
      </Loaded>
    </Stack>
  );
}
