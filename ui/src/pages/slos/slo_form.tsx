import { parseDuration } from '../../lib/time.ts';
import '../alert_editor/editor.css';
import { Button, Group, SimpleGrid, Stack, TextInput, type TextInputProps } from '@mantine/core';
import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { type SyntheticEvent, useState } from 'react';
import { stringify } from 'yaml';
import {
  type Envelope,
  encodeParams,
  HttpError,
  type Owner,
  ownerHeaders,
  postAs,
  postJson,
} from '../../api/client.ts';
import { useApi, useFeatures } from '../../api/hooks.ts';
import { useMay, useSession } from '../../api/session.ts';
import type { Series } from '../../api/types.ts';
import { Loaded, Notice } from '../../components/feedback.tsx';
import { TeamSelect } from '../../components/team_select.tsx';
import { Yaml } from '../../components/values.tsx';
import { formatBudget, formatInUnit } from '../../lib/format.ts';
import { parseFilter } from '../../lib/matchers.ts';
import { useParam } from '../../lib/url_state.ts';
import { Headline } from '../alert_editor/outcome.tsx';
import { TenantField } from '../alert_editor/place.tsx';
import type { Preview } from '../alert_editor/preview.ts';
import { eventQuery, ownerLabels, windowMark } from './slo_fields.ts';

const blank = {
  service: '',
  name: 'availability',
  objective: '99.9',
  days: '30',
  total: '',
  errors: '',
  labels: '',
  runbook: '',
};
type Draft = typeof blank;

const eventsOf = ({ total, errors }: Draft) => ({
  error_query: eventQuery(errors, true),
  total_query: eventQuery(total),
});

function slothFile(draft: Draft) {
  const [service, name] = [draft.service.trim(), draft.name.trim()];
  const alerting = {
    name: `${service} ${name} budget burn`.replace(/(?:^|[\W_]+)(\w)/g, (_, letter) => letter.toUpperCase()),
    annotations: {
      summary: `${service} is using up its error budget for ${name} too fast.`,
      ...(draft.runbook && { runbook_url: draft.runbook }),
    },
    page_alert: { labels: { severity: 'critical' } },
    ticket_alert: { labels: { severity: 'warning' } },
  };
  return {
    version: 'prometheus/v1',
    service,
    ...(draft.days !== blank.days && { period: `${draft.days}d` }),
    labels: Object.fromEntries(parseFilter(draft.labels).matchers.map((one) => [one.name, one.value])),
    slos: [{ name, objective: Number(draft.objective), sli: { events: eventsOf(draft) }, alerting }],
  };
}

/** The user has not seen the file, so its lines and paths mean nothing to them. */
function inFormTerms(error: Error): never {
  if (error instanceof HttpError && error.status === 412)
    throw new Error('This service already has an objective of this name.');
  throw new Error(
    error.message
      .replace(/\S+:\d+: (slos\[0\]\.)?/g, '')
      .replace(
        /the query must contain \{\{.*?\]\)/g,
        'enter a counter, or its rate, such as sum(rate(requests_total[5m]))',
      )
      .replace(
        /.*?the expression drops (.*?), which the group's (selectors .*?) need;.*/s,
        'Labels: set $1 to fit one of the $2',
      )
      .replace('sli.events.error_query', 'Failed requests')
      .replace('sli.events.total_query', 'All requests'),
  );
}

function useSloPreview(draft: Draft, { tenant, team }: Owner, enabled: boolean) {
  return useQuery({
    queryKey: ['slo preview', draft, tenant, team],
    queryFn: async ({ signal }) => {
      const params = { rules: JSON.stringify(slothFile(draft)), start: Date.now() / 1000 - 86_400 };
      const replay = await postAs<Preview>(
        tenant,
        `rules/preview?${encodeParams({ team })}`,
        params,
        signal,
      ).catch(inFormTerms);
      const { error_query, total_query } = eventsOf(draft);
      const query = `max((${error_query}) / (${total_query}))`.replace(windowMark, `${draft.days}d`);
      const ratio = await postAs<{ result: Series[] }>(tenant, 'query', { query }, signal).catch(
        (error: Error) => ({ data: undefined, warnings: [`Failed to compute the budget: ${error.message}`] }),
      );
      const data = { preview: replay.data, failed: Number(ratio.data?.result[0]?.value?.[1]) };
      return { data, warnings: [...new Set([replay, ratio].flatMap(({ warnings = [] }) => warnings))] };
    },
    enabled,
  });
}

/** The page and the ticket as one rule. */
function joined(preview: Preview): Preview {
  const [page, ticket] = preview.rules;
  if (!page || !ticket) return preview;
  const sums = (['firingCount', 'firingSeconds', 'failedEvaluations'] as const).map((name) => [
    name,
    page[name] + ticket[name],
  ]);
  return { ...preview, rules: [{ ...ticket, ...page, ...Object.fromEntries(sums) }] };
}

export function SloForm({ onSaved }: { onSaved: (warnings: string[]) => void }) {
  const retention = useApi<{ storageRetention?: string }>('status/runtimeinfo').data?.data.storageRetention;
  // A period beyond the retention would miss events, and raise an alert about that.
  const keptDays = Math.floor((parseDuration(retention?.split(' ')[0] ?? '') ?? Infinity) / 86_400_000);
  const [typed, setTyped] = useState<Partial<Draft>>({});
  const [team, setTeam] = useState('');
  const { teams = [], teamSelectors = {}, restrictions } = useSession();
  const labels = ownerLabels(teamSelectors[team] ?? (teams.length < 2 ? restrictions.join(' ') : ''));
  const draft = { ...blank, labels, days: String(Math.max(7, Math.min(30, keptDays))), ...typed };
  const [previewed, setPreviewed] = useState<Partial<Draft>>();
  const owner = { tenant: useParam('tenant')[0] || undefined, team: team || undefined };
  const hasApi = useFeatures().data?.data.api?.rules_api;
  const maySave = useMay('editor') && hasApi;
  const client = useQueryClient();
  const preview = useSloPreview(draft, owner, previewed === typed);
  const file = slothFile(draft);
  const save = useMutation({
    mutationFn: () =>
      postJson<Envelope<unknown>>(`api/v1/slos/${encodeURIComponent(file.service)}`, file, {
        ...ownerHeaders(owner),
        'if-none-match': '*',
      }).catch(inFormTerms),
    onSuccess: async ({ warnings = [] }) => {
      await client.invalidateQueries({ queryKey: ['prometheus'] });
      onSaved(warnings);
    },
  });
  const { words, matchers } = parseFilter(draft.labels);
  const hasBadLabels = words.length > 0 || matchers.some(({ isEqual, isRegex }) => isRegex || !isEqual);
  const field = (name: keyof Draft, label: string, props: TextInputProps = {}) => (
    <TextInput
      label={label}
      required
      withAsterisk={false}
      spellCheck={false}
      autoCapitalize="none"
      {...props}
      value={draft[name]}
      onChange={(event) => setTyped({ ...typed, [name]: event.target.value })}
    />
  );
  const submit = (event: SyntheticEvent) => {
    event.preventDefault();
    setPreviewed(typed);
  };
  return (
    <Stack component="form" gap="sm" onSubmit={submit}>
      <SimpleGrid cols={2} spacing="sm">
        {field('service', 'Service', { placeholder: 'shop' })}
        {field('name', 'Name')}
        {field('objective', 'Objective in percent', { type: 'number', min: 1, max: 100, step: 'any' })}
        {field('days', 'Period in days', { type: 'number', min: 7 })}
        <TeamSelect value={team} onChange={setTeam} />
        <TenantField />
      </SimpleGrid>
      {field('total', 'All requests', {
        placeholder: 'http_requests_total{job="shop"}',
        description: 'A counter, or its rate, such as sum(rate(http_requests_total[5m])).',
      })}
      {field('errors', 'Failed requests', { placeholder: 'http_requests_total{job="shop", code=~"5.."}' })}
      {field('labels', 'Labels', {
        required: false,
        placeholder: 'Optional: env="prod"',
        error: hasBadLabels && 'Write each label as name="value"',
      })}
      {field('runbook', 'Runbook URL', { required: false, type: 'url', placeholder: 'Optional' })}
      {previewed === typed && (
        <Loaded query={preview} what="the preview">
          {({ preview: replay, failed }) => (
            <>
              <Headline preview={joined(replay)} period="day" />
              {Number.isFinite(failed) && (
                <p>
                  Of the requests in the last {draft.days} days, <b>{formatInUnit(1 - failed, 'ratio', 5)}</b>{' '}
                  succeeded. Budget:{' '}
                  <b>{formatBudget(failed === 0 ? 1 : 1 - failed / (1 - Number(draft.objective) / 100))}</b>.
                </p>
              )}
            </>
          )}
        </Loaded>
      )}
      {save.error && (
        <Notice tone="bad" title="Failed to save the objective">
          {save.error.message}
        </Notice>
      )}
      <Group justify="end" gap="xs">
        <Button type="submit">Preview</Button>
        {maySave && (
          <Button
            variant="filled"
            disabled={hasBadLabels}
            loading={save.isPending}
            onClick={(event) => event.currentTarget.form?.reportValidity() && save.mutate()}
          >
            Save objective
          </Button>
        )}
      </Group>
      {!maySave && (
        <p className="muted">
          Saving needs the role editor and <code>--web.enable-rules-api</code>. You can add the file below to{' '}
          <code>rule_files</code> instead.
        </p>
      )}
      <details>
        <summary>As a Sloth file</summary>
        <Yaml text={stringify(file, { lineWidth: 0 })} />
      </details>
    </Stack>
  );
}
