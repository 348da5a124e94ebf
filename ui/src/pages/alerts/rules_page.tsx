import { Button } from '@mantine/core';
import { ListChecks } from 'lucide-react';
import { Link } from 'wouter';
import { hasHeartbeatLabel } from '../../../../src/lib/model/heartbeat.ts';
import { useApi } from '../../api/hooks.ts';
import { useRuleVerb } from '../../api/session.ts';
import type { Rule, RuleGroup } from '../../api/types.ts';
import { FilterInput, StateFilter } from '../../components/controls.tsx';
import { Empty, ErrorText, Loaded, NoMatches, Status } from '../../components/feedback.tsx';
import { Card, Facts, PageHeader, ShowMore } from '../../components/layout.tsx';
import { ExpressionLink, LabelChips, MaybeLink, RelativeTime } from '../../components/values.tsx';
import { formatSeconds } from '../../lib/format.ts';
import { compileFilter, withMatcher } from '../../lib/matchers.ts';
import { formatDuration } from '../../lib/time.ts';
import { pageLink, useParam } from '../../lib/url_state.ts';
import { alertTones } from './merge_alerts.ts';
import { CreateAlertButton, EditButton, HistoryButton, RuleDrawer } from './rule_links.tsx';

const healthNames = { ok: 'healthy', err: 'failing', unknown: 'unknown' };
const healthTones = { ok: 'good', err: 'bad', unknown: 'neutral' } as const;

export function RulesPage() {
  const query = useApi<{ groups: RuleGroup[] }>('rules', { exclude_alerts: 'true' }, { refreshMs: 10_000 });
  const [filter, setFilter] = useParam('filter');
  const [state, setState] = useParam('state');
  const matches = compileFilter(filter);
  const matching = (query.data?.data.groups ?? [])
    .flatMap((group) => group.rules.map((rule) => ({ group, rule, health: healthNames[rule.health] })))
    .filter(({ group, rule }) =>
      matches(
        rule.labels ?? {},
        [rule.name, rule.query, rule.type, group.name, group.file, group.node].join(' '),
      ),
    );
  const shown = Map.groupBy(
    matching.filter(({ health }) => !state || health === state),
    ({ group }) => group,
  );
  return (
    <>
      <PageHeader title="Rules" description="Recording and alerting rules. One node evaluates each group.">
        <Button component={Link} href="/alert-editor?kind=record">
          {useRuleVerb('Create')} recording rule
        </Button>
        <CreateAlertButton />
      </PageHeader>
      <div className="toolbar">
        <FilterInput
          label="Filter rules"
          example={'severity="critical"'}
          value={filter}
          onChange={setFilter}
        />
        <StateFilter
          states={Object.values(healthNames)}
          itemStates={matching.map(({ health }) => health)}
          value={state}
          onChange={setState}
        />
      </div>
      <Loaded query={query} what="rules">
        {({ groups }) =>
          shown.size === 0 && (
            <Card>
              {groups.length > 0 ? (
                <NoMatches />
              ) : (
                <Empty icon={ListChecks} title="No rules">
                  List rule files under <code>rule_files</code> in the configuration.
                </Empty>
              )}
            </Card>
          )
        }
      </Loaded>
      <ShowMore items={[...shown]} first={20}>
        {([group, entries]) => (
          <Card
            key={`${group.file};${group.name};${group.tenant};${group.team}`}
            title={
              <>
                {group.name} <span className="chip muted">{group.file}</span>
                {group.team && <LabelChips labels={{ team: group.team }} />}
                {group.tenant && <LabelChips labels={{ tenant: group.tenant }} />}
              </>
            }
            aside={<Evaluation group={group} />}
          >
            <ShowMore items={entries} first={20}>
              {({ rule }, position) => <RuleRow key={position} rule={rule} group={group} />}
            </ShowMore>
          </Card>
        )}
      </ShowMore>
      <RuleDrawer groups={query.data?.data.groups} />
    </>
  );
}

function Evaluation({ group: { node, interval, evaluationTime, lastEvaluation } }: { group: RuleGroup }) {
  return (
    <>
      {evaluationTime > interval && <Status tone="warn">slower than its interval</Status>}
      <span>
        Every {formatDuration(interval * 1000)}
        {node && ` on ${node}`} · last run <RelativeTime time={lastEvaluation} /> ·{' '}
        {formatSeconds(evaluationTime)}
      </span>
    </>
  );
}

function RuleRow({ rule, group }: { rule: Rule; group: RuleGroup }) {
  const { name, state, duration, annotations = {} } = rule;
  return (
    <div className="list-row">
      <div style={{ width: 82 }}>
        <Status tone={healthTones[rule.health]}>{healthNames[rule.health]}</Status>
      </div>
      <div className="list-main">
        <div className="toolbar">
          <b>{name}</b>
          <span className="muted">
            {rule.type}
            {duration ? `, for ${formatDuration(duration * 1000)}` : ''}
          </span>
          <LabelChips labels={rule.labels ?? {}} />
        </div>
        <ExpressionLink expr={rule.query} />
        {Object.keys(annotations).length > 0 && (
          <details style={{ width: '100%' }}>
            <summary className="plain muted">Annotations</summary>
            <Facts
              values={Object.fromEntries(
                Object.entries(annotations).map(([key, text]) => [key, <MaybeLink key={key} text={text} />]),
              )}
            />
          </details>
        )}
        <ErrorText>{rule.lastError}</ErrorText>
      </div>
      {(state === 'firing' || state === 'pending') && !hasHeartbeatLabel(rule) && (
        <Link href={pageLink('/alerts', { filter: withMatcher('', 'alertname', name) })}>
          <Status tone={alertTones[state]}>{state}</Status>
        </Link>
      )}
      <div className="toolbar">
        {rule.type === 'alerting' && <HistoryButton rule={rule} />}
        <EditButton rule={rule} group={group} />
      </div>
      <span className="muted" style={{ minWidth: 48, textAlign: 'right' }}>
        {formatSeconds(rule.evaluationTime)}
      </span>
    </div>
  );
}
