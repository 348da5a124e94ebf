import { Button, Drawer, Progress } from '@mantine/core';
import { Plus, Target } from 'lucide-react';
import { useState } from 'react';
import { Link } from 'wouter';
import { type Owner, ownerHeaders, request } from '../../api/client.ts';
import { useApi } from '../../api/hooks.ts';
import { useRuleVerb } from '../../api/session.ts';
import type { Labels, Series } from '../../api/types.ts';
import { ConfirmButton, FilterInput } from '../../components/controls.tsx';
import {
  Empty,
  Loaded,
  Loading,
  NoMatches,
  RequestNotices,
  Status,
  Warnings,
} from '../../components/feedback.tsx';
import { Card, PageHeader, ShowMore } from '../../components/layout.tsx';
import { LabelChips } from '../../components/values.tsx';
import { formatBudget, formatInUnit, formatValue } from '../../lib/format.ts';
import { compileFilter } from '../../lib/matchers.ts';
import { pageLink, useParam } from '../../lib/url_state.ts';
import { dashboardPath } from '../dashboards/catalog.ts';
import { sloDashboardUid } from '../dashboards/slo_warnings.tsx';
import { parseValue } from '../query/chart_data.ts';
import { SloForm } from './slo_form.tsx';

interface Slo extends Owner {
  id: string;
  service: string;
  name: string;
  labels: Labels;
  selector: string;
  source: string;
  namespace: string;
  warnings: string[];
}

const metrics = {
  left: 'slo:period_error_budget_remaining:ratio',
  burnRate: 'slo:current_burn_rate:ratio',
  objective: 'slo:objective:ratio',
  days: 'slo:time_period:days',
};

/** An SLO with several series counts as its worst one. A missing figure counts as infinitely good. */
function withFigures(slo: Slo, series: Series[] = []) {
  const isOwn = compileFilter(slo.selector);
  const values = (name: string) =>
    series
      .filter(({ metric }) => metric['__name__'] === name && isOwn(metric))
      .map(({ value }) => parseValue(value?.[1] ?? 'NaN'))
      .filter((value) => !Number.isNaN(value));
  const [[objective], [days]] = [values(metrics.objective), values(metrics.days)];
  return {
    ...slo,
    objective,
    days,
    left: Math.min(...values(metrics.left)),
    burnRate: Math.max(...values(metrics.burnRate)),
  };
}

export default function SlosPage() {
  const list = useApi<{ slos: Slo[] }>('slos', {}, { refreshMs: 60_000 });
  const query = `{__name__=~"${Object.values(metrics).join('|')}"}`;
  const figures = useApi<{ result: Series[] }>('query', { query }, { refreshMs: 10_000 });
  const [filter, setFilter] = useParam('filter');
  const [form, setForm] = useParam('new');
  const title = `${useRuleVerb('New')} objective`;
  const [saved, setSaved] = useState<string[]>([]);
  const byId = Map.groupBy(figures.data?.data.result ?? [], ({ metric }) => metric['sloth_id']);
  const [slos, matches] = [list.data?.data.slos ?? [], compileFilter(filter)];
  const shown = slos
    .filter(({ labels, service, name }) => matches({ ...labels, service, name }))
    .map((slo) => withFigures(slo, byId.get(slo.id)))
    .sort((a, b) => a.left - b.left || 0);
  return (
    <>
      <PageHeader title="SLOs" description="Service level objectives, with the least error budget first.">
        <Button leftSection={<Plus />} onClick={() => setForm('1')}>
          {title}
        </Button>
      </PageHeader>
      <Warnings warnings={saved.filter((text) => !slos.some(({ warnings }) => warnings.includes(text)))} />
      <RequestNotices query={figures} what="the budgets" />
      {slos.length > 0 && (
        <div className="toolbar">
          <FilterInput label="Filter SLOs" value={filter} onChange={setFilter} />
        </div>
      )}
      <Loaded query={list} what="the SLOs">
        {() =>
          !figures.isFetched ? (
            <Loading />
          ) : (
            <Card>
              {slos.length === 0 && (
                <Empty icon={Target} title="No objectives yet">
                  An objective, such as 99.9% of requests succeeding, pages you when errors use up its budget
                  too fast.
                </Empty>
              )}
              {slos.length > 0 && shown.length === 0 && <NoMatches />}
              <ShowMore items={shown} first={50}>
                {(slo) => <Row key={String([slo.tenant, slo.team, slo.namespace, slo.selector])} slo={slo} />}
              </ShowMore>
            </Card>
          )
        }
      </Loaded>
      <Drawer opened={form !== ''} onClose={() => setForm('')} closeOnClickOutside={false} title={title}>
        <SloForm
          onSaved={(warnings) => {
            setSaved(warnings);
            setForm('');
          }}
        />
      </Drawer>
    </>
  );
}

function Row({ slo }: { slo: ReturnType<typeof withFigures> }) {
  const { id, service, name, namespace, labels, objective, days, left, burnRate, warnings } = slo;
  const hasData = left < Infinity;
  const tone = !hasData ? 'neutral' : left <= 0 ? 'bad' : left < 0.25 ? 'warn' : 'good';
  const path = `api/v1/slos/${encodeURIComponent(namespace)}/${encodeURIComponent(id)}`;
  return (
    <section className="list-row" aria-label={id}>
      <div style={{ width: 150 }}>
        <Status tone={tone}>{hasData ? formatBudget(left) : 'no data yet'}</Status>
        {hasData && (
          <Progress
            mt={6}
            aria-label="Budget left"
            value={100 * Math.max(0, left)}
            color={`var(--${tone})`}
          />
        )}
      </div>
      <div className="list-main">
        <p className="toolbar">
          <Link href={pageLink(dashboardPath(sloDashboardUid), { 'var-service': service, 'var-slo': name })}>
            <b>
              {service} {name}
            </b>
          </Link>
          <LabelChips labels={labels} />
        </p>
        <p className="muted">
          {objective !== undefined && `${formatInUnit(objective, 'ratio', 7)} over ${days} days · `}
          {burnRate > -Infinity && `burn rate ${formatValue(burnRate, 3)} · `}
          {slo.source === 'api' ? 'namespace' : 'from'} {namespace}
        </p>
        {warnings.map((text) => (
          <p key={text} className="toned" data-tone="warn">
            {text}
          </p>
        ))}
      </div>
      {slo.source === 'api' && (
        <ConfirmButton
          label="Delete"
          title={`Delete ${id}?`}
          needs="editor"
          action={() => request(path, { method: 'DELETE', headers: ownerHeaders(slo) })}
        >
          This deletes its rules and alerts. Its recorded series stay.
        </ConfirmButton>
      )}
    </section>
  );
}
