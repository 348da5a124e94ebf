import { Button, Drawer, Stack } from '@mantine/core';
import { BellPlus } from 'lucide-react';
import { lazy, Suspense } from 'react';
import { Link } from 'wouter';
import { useRuleVerb } from '../../api/session.ts';
import type { Rule, RuleGroup } from '../../api/types.ts';
import { ErrorText, Loading, Status } from '../../components/feedback.tsx';
import { Card, ShowMore } from '../../components/layout.tsx';
import { ExpressionLink } from '../../components/values.tsx';
import { compileFilter } from '../../lib/matchers.ts';
import { pageLink, useParam } from '../../lib/url_state.ts';

const RuleGraph = lazy(() => import('./rule_graph.tsx'));

function RuleHistory(props: { rule: Rule }) {
  return (
    <Suspense fallback={<Loading />}>
      <RuleGraph {...props} />
    </Suspense>
  );
}

const alertingRules = (groups: RuleGroup[]) =>
  groups.flatMap(({ rules }) => rules).filter(({ type }) => type === 'alerting');

export function HistoryButton({ rule }: { rule: Rule }) {
  const [, open] = useParam('rule');
  return (
    <Button size="compact-sm" aria-label={`History of ${rule.name}`} onClick={() => open(rule.name)}>
      History
    </Button>
  );
}

export function EditButton({ rule, group }: { rule: Rule; group: RuleGroup }) {
  const verb = useRuleVerb('Edit');
  const nth = String(group.rules.filter(({ name }) => name === rule.name).indexOf(rule));
  const params = {
    file: group.file,
    group: group.name,
    rule: rule.name,
    nth,
    ...(group.team && { team: group.team }),
    ...(group.tenant && { tenant: group.tenant }),
  };
  return (
    <Button
      component={Link}
      href={pageLink('/alert-editor', params)}
      size="compact-sm"
      aria-label={`${verb} rule ${rule.name}`}
    >
      {verb} rule
    </Button>
  );
}

export const CreateAlertButton = () => (
  <Button component={Link} href="/alert-editor" leftSection={<BellPlus />}>
    {useRuleVerb('Create')} alert
  </Button>
);

/** Shows the rules named by the URL's `rule`. Several rules may share a name, such as one for each severity. */
export function RuleDrawer({ groups = [] }: { groups?: RuleGroup[] }) {
  const [name, open] = useParam('rule');
  const rules = alertingRules(groups).filter((rule) => rule.name === name);
  return (
    <Drawer opened={rules.length > 0} onClose={() => open('')} title={name}>
      <Stack>
        {rules.slice(0, 10).map((rule, at) => (
          <Stack key={at} gap="xs">
            <ExpressionLink expr={rule.query} />
            <ErrorText>{rule.lastError}</ErrorText>
            <RuleHistory rule={rule} />
          </Stack>
        ))}
      </Stack>
    </Drawer>
  );
}

/** Answers a search for an alert that is not active. */
export function InactiveRules({ groups = [] }: { groups?: RuleGroup[] }) {
  const [filter] = useParam('filter');
  const matches = compileFilter(filter);
  const rules = alertingRules(groups).filter(
    ({ name, labels, state }) =>
      filter !== '' && state === 'inactive' && matches({ ...labels, alertname: name }),
  );
  return (
    rules.length > 0 && (
      <Card title="Inactive rules that match">
        <ShowMore items={rules} first={10}>
          {(rule, at) => (
            <div key={at} className="list-row">
              <Status tone="neutral">inactive</Status>
              <div className="list-main">
                <b>{rule.name}</b>
                <ExpressionLink expr={rule.query} />
              </div>
              <HistoryButton rule={rule} />
            </div>
          )}
        </ShowMore>
      </Card>
    )
  );
}
