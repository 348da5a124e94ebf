/** Acknowledges or silences the alerts of a finding, after showing them. */
import { Button, Checkbox, Group, Modal, Stack, TextInput } from '@mantine/core';
import { useMutation, useQuery, useQueryClient } from '@tanstack/react-query';
import { type SyntheticEvent, useRef, useState } from 'react';
import type { Finding, Findings, FleetAlert } from '../../../../src/services/status/findings/types.ts';
import { alertmanagerPath, get, HttpError, postJson } from '../../api/client.ts';
import { useHasAlertmanager } from '../../api/hooks.ts';
import { useMay, useSession } from '../../api/session.ts';
import { Loaded, Notice } from '../../components/feedback.tsx';
import { ShowMore } from '../../components/layout.tsx';
import { Chips, LabelChips } from '../../components/values.tsx';
import { formatCount, plural } from '../../lib/format.ts';
import { formatMatchers, parseFilter } from '../../lib/matchers.ts';
import { parseDuration } from '../../lib/time.ts';
import { acknowledgementOf, daysMax } from '../alerts/acknowledge.tsx';
import { useAuthor } from '../alerts/use_author.ts';
import { findingFilter, silencesFor } from './finding_matchers.ts';

type Action = 'Acknowledge' | 'Silence';

interface Props {
  finding: Finding;
  action: Action;
  close: () => void;
}

export function MuteButtons({ finding }: { finding: Finding }) {
  const [action, setAction] = useState<Action>();
  const hasAlertmanager = useHasAlertmanager();
  if (!useMay('responder') || !hasAlertmanager) return null;
  const close = () => setAction(undefined);
  const button = (name: Action, count: number) =>
    count > 0 && (
      <Button size="sm" onClick={() => setAction(name)}>
        {name} {formatCount(count)}…
      </Button>
    );
  return (
    <div className="toolbar">
      {button('Acknowledge', finding.firingCount)}
      {button('Silence', finding.alertCount)}
      <Modal
        opened={action !== undefined}
        onClose={close}
        closeOnClickOutside={false}
        title={action && `${action} the alerts of ${findingFilter(finding.labels) || 'all targets'}`}
        centered
      >
        {action && <Covered finding={finding} action={action} close={close} />}
      </Modal>
    </div>
  );
}

/** The list is read once, so that the action covers no alert that the user has not been shown. */
function Covered(props: Props) {
  const query = useQuery({
    queryKey: ['alerts of findings'],
    queryFn: ({ signal }) => get<Findings>('findings', { alerts: 'true' }, signal),
    staleTime: Infinity,
    gcTime: 0,
  });
  return (
    <Loaded query={query} what="the alerts">
      {({ findings }) => {
        const all = findings.find(({ id }) => id === props.finding.id)?.alerts ?? [];
        const alerts = all.filter(({ state }) => props.action === 'Silence' || state === 'firing');
        return alerts.length > 0 ? (
          <Form {...props} alerts={alerts} />
        ) : (
          <p>None of them is firing any more.</p>
        );
      }}
    </Loaded>
  );
}

/** A browser opens six connections to a host, and the page needs one to refresh. */
const requestsAtOnce = 5;

/** The alert has resolved, or someone else has acknowledged it. */
const pagesNoMore = (error: unknown) =>
  error instanceof HttpError && (error.status === 409 || error.message.includes('no firing alert has'));

/** Stops at the first failure. Another attempt posts only the rest. */
function useSaveAll(onSuccess: () => void) {
  const client = useQueryClient();
  const saved = useRef(new Set<string>()).current;
  const [savedCount, setSavedCount] = useState(0);
  const save = useMutation({
    async mutationFn(silences: { matchers: object[] }[]) {
      const waiting = silences.filter(({ matchers }) => !saved.has(JSON.stringify(matchers)));
      const errors: unknown[] = [];
      const work = async () => {
        for (let next = waiting.pop(); next && errors.length === 0; next = waiting.pop()) {
          try {
            await postJson(`${alertmanagerPath}/silences`, next);
            saved.add(JSON.stringify(next.matchers));
          } catch (error) {
            if (!pagesNoMore(error)) errors.push(error);
          }
          if (saved.size % 25 === 0) setSavedCount(saved.size);
        }
      };
      await Promise.all(Array.from({ length: requestsAtOnce }, work));
      setSavedCount(saved.size);
      if (errors.length > 0) throw errors[0];
      await Promise.all(
        [['alertmanager'], ['prometheus', 'findings']].map((queryKey) =>
          client.invalidateQueries({ queryKey }),
        ),
      );
    },
    onSuccess,
  });
  return { save, progress: `${formatCount(savedCount)} of ${formatCount(save.variables?.length ?? 0)}` };
}

const nameOf = ({ labels }: FleetAlert) => labels['alertname'] ?? '';

function Form({ finding, action, close, alerts }: Props & { alerts: FleetAlert[] }) {
  const author = useAuthor();
  const scopeNames = parseFilter(useSession().restrictions.join(' ')).matchers.map(({ name }) => name);
  const [draft, setDraft] = useState({ createdBy: author.name, comment: '', duration: '2h' });
  const byName = [...Map.groupBy(alerts, nameOf)].sort((a, b) => b[1].length - a[1].length);
  const [names, setNames] = useState(byName.map(([name]) => name));
  const { save, progress } = useSaveAll(() => {
    author.remember(draft.createdBy);
    close();
  });
  const chosen = alerts.filter((alert) => names.includes(nameOf(alert)));
  const isSilence = action === 'Silence';
  const silences = isSilence
    ? silencesFor(
        chosen.map(({ labels }) => labels),
        finding.labels,
        scopeNames,
      )
    : [];
  const durationMs = parseDuration(draft.duration) ?? 0;
  const submit = (event: SyntheticEvent) => {
    event.preventDefault();
    // The server moves a past start to its own present.
    const [startsAt, endsAt] = [-86_400_000, durationMs].map((ms) => new Date(Date.now() + ms).toISOString());
    const bodies = isSilence
      ? silences.map((matchers) => ({ matchers, startsAt, endsAt }))
      : chosen.map(acknowledgementOf);
    save.mutate(
      bodies.map((body) => ({ ...body, createdBy: draft.createdBy, comment: draft.comment.trim() })),
    );
  };
  const field = (name: keyof typeof draft) => ({
    value: draft[name],
    withAsterisk: false,
    onChange: (event: { target: { value: string } }) => setDraft({ ...draft, [name]: event.target.value }),
  });
  return (
    <Stack component="form" gap="sm" onSubmit={submit}>
      <Checkbox.Group label="It covers" value={names} onChange={setNames}>
        {byName.map(([name, { length }]) => (
          <Checkbox key={name} mt="xs" value={name} label={`${formatCount(length)} × ${name}`} />
        ))}
      </Checkbox.Group>
      <details>
        <summary>Each alert</summary>
        <ShowMore items={chosen} first={10}>
          {({ fingerprint, labels }) => (
            <div key={fingerprint} className="list-row">
              <LabelChips labels={labels} />
            </div>
          )}
        </ShowMore>
      </details>
      {isSilence ? (
        <>
          {finding.affected < finding.targets && (
            <Notice
              tone="warn"
              title={`These labels also select ${plural(finding.targets - finding.affected, 'healthy target')}`}
            />
          )}
          <details open={silences.length === 1}>
            <summary>{plural(silences.length, 'silence')}, also for matching alerts that fire later</summary>
            <Chips texts={silences.map(formatMatchers)} />
          </details>
          <TextInput
            label="Duration"
            error={!durationMs && 'Use a duration such as 2h'}
            {...field('duration')}
          />
        </>
      ) : (
        <p>
          Each stops paging until it resolves, for at most {daysMax} days. Alerts that fire later still page.
        </p>
      )}
      <TextInput label="Your name" required readOnly={author.isFixed} {...field('createdBy')} />
      <TextInput
        label="Note"
        required={isSilence}
        placeholder="What you know, or will do"
        {...field('comment')}
      />
      {save.isPending && <p role="status">Saved {progress}. Keep this page open.</p>}
      {save.error && (
        <Notice tone="bad" title={`Failed after ${progress}; try again for the rest`}>
          {save.error.message}
        </Notice>
      )}
      <Group justify="end" gap="xs">
        <Button onClick={close} disabled={save.isPending}>
          Cancel
        </Button>
        <Button
          type="submit"
          variant="filled"
          loading={save.isPending}
          disabled={chosen.length === 0 || !durationMs}
        >
          {action} {plural(chosen.length, 'alert')}
        </Button>
      </Group>
    </Stack>
  );
}
