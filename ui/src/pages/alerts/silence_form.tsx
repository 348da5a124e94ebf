import { Button, Drawer, Group, SimpleGrid, Stack, Textarea, TextInput } from '@mantine/core';
import { useDebouncedValue } from '@mantine/hooks';
import { useMutation, useQueryClient } from '@tanstack/react-query';
import { type SyntheticEvent, useState } from 'react';
import { alertmanagerPath, HttpError, postJson } from '../../api/client.ts';
import { useAlertmanager } from '../../api/hooks.ts';
import { useMay } from '../../api/session.ts';
import type { RoutedAlert, Silence } from '../../api/types.ts';
import { Empty, Loaded, Notice } from '../../components/feedback.tsx';
import { Card, ShowMore } from '../../components/layout.tsx';
import { LabelChips } from '../../components/values.tsx';
import { plural } from '../../lib/format.ts';
import { formatMatcher } from '../../lib/matchers.ts';
import { updateUrl, useParam, useTimeZone, useUrlParams } from '../../lib/url_state.ts';
import { type Draft, draftOf, emptyDraft, readDraft, readMatchers } from './silence_draft.ts';
import { useAuthor } from './use_author.ts';

const isConflict = (error: Error | null) => error instanceof HttpError && error.status === 412;

function close() {
  updateUrl((params) => {
    for (const name of ['new', 'edit', 'comment']) params.delete(name);
  });
}

/** Opens when the URL has `new=MATCHERS` or `edit=ID`. */
export function SilenceDrawer() {
  const [matchers] = useParam('new');
  const [id] = useParam('edit');
  const silences = useAlertmanager<Silence[]>('silences', {}, { enabled: id !== '' });
  const maySilence = useMay('responder');
  const silence = silences.data?.data.find((candidate) => candidate.id === id);
  return (
    <Drawer
      opened={matchers !== '' || id !== ''}
      onClose={close}
      closeOnClickOutside={false}
      title={id && silence?.status.state !== 'expired' ? 'Edit silence' : 'New silence'}
    >
      {!maySilence ? (
        <Empty title="This needs the role responder">Ask an admin for it, or log in as another user.</Empty>
      ) : id ? (
        <Loaded query={silences} what="the silence">
          {() =>
            silence ? (
              <SilenceForm key={id} latest={silence} />
            ) : (
              <Empty title="Silence not found">It may have expired and been removed.</Empty>
            )
          }
        </Loaded>
      ) : (
        matchers && <SilenceForm key={matchers} />
      )}
    </Drawer>
  );
}

function SilenceForm({ latest }: { latest?: Silence }) {
  // The draft was made from this version, which may no longer be the latest.
  const [original, setOriginal] = useState(latest);
  const [zone] = useTimeZone();
  const params = useUrlParams();
  const client = useQueryClient();
  const { name: createdBy, isFixed: isAuthorFixed, remember: rememberAuthor } = useAuthor();
  const linked = {
    matchers: params.get('new')?.replace(/^\{(.*)\}$/s, '$1') ?? '',
    comment: params.get('comment') ?? '',
  };
  const [draft, setDraft] = useState({
    ...(original ? draftOf(original, zone) : { ...emptyDraft, ...linked, createdBy }),
    ...(isAuthorFixed && { createdBy }),
  });
  const [errors, setErrors] = useState<Partial<Draft>>({});
  const edited = original?.status.state === 'expired' ? undefined : original;
  const save = useMutation({
    mutationFn: (body: object) =>
      postJson(`${alertmanagerPath}/silences`, body, edited && { 'if-match': `"${edited.updatedAt}"` }),
    onError: (error) =>
      isConflict(error) && client.invalidateQueries({ queryKey: ['alertmanager', 'silences'] }),
    onSuccess: async () => {
      if (!original) rememberAuthor(draft.createdBy);
      await client.invalidateQueries({ queryKey: ['alertmanager'] });
      close();
    },
  });
  const submit = (event: SyntheticEvent) => {
    event.preventDefault();
    const result = readDraft(draft, zone, Date.now(), edited);
    setErrors(result.errors);
    if (result.body) save.mutate(result.body);
  };
  const loadLatest = () => {
    if (!original || !latest) return;
    const before = draftOf(original, zone);
    const own = Object.entries(draft).filter(([name, text]) => text !== before[name as keyof Draft]);
    setDraft({ ...draftOf(latest, zone), ...Object.fromEntries(own), ...(isAuthorFixed && { createdBy }) });
    setOriginal(latest);
    save.reset();
  };
  const set = (name: keyof Draft, value: string) => {
    setDraft({ ...draft, [name]: value });
    setErrors({ ...errors, [name]: undefined });
  };
  const field = (name: keyof Draft) => ({
    value: draft[name],
    error: errors[name],
    onChange: (event: { target: { value: string } }) => set(name, event.target.value),
  });
  return (
    <Stack component="form" onSubmit={submit}>
      <Textarea
        label="Matchers"
        description="An alert must match all of them. Operators: =, !=, =~ and !~."
        placeholder={'alertname="DiskFull", instance=~"db-.*"'}
        rows={3}
        resize="vertical"
        spellCheck={false}
        styles={{ input: { fontFamily: 'var(--mono)', fontVariantLigatures: 'none' } }}
        {...field('matchers')}
      />
      <SimpleGrid cols={{ base: 1, xs: 2 }}>
        <TextInput label={`Start (${zone})`} placeholder="now" {...field('start')} />
        <div>
          <TextInput label="Duration or end time" {...field('end')} />
          <Group gap={4} mt={6} grow>
            {['30m', '2h', '8h', '1d', '1w'].map((duration) => (
              <Button key={duration} size="compact-sm" onClick={() => set('end', duration)}>
                {duration}
              </Button>
            ))}
          </Group>
        </div>
      </SimpleGrid>
      <TextInput label="Created by" readOnly={isAuthorFixed} {...field('createdBy')} />
      <Textarea label="Comment" resize="vertical" {...field('comment')} />
      <Preview text={draft.matchers} />
      {isConflict(save.error) && (
        <Notice
          tone="warn"
          title="Someone else has changed this silence"
          action={
            <Button size="xs" onClick={loadLatest}>
              Load their changes
            </Button>
          }
        >
          Nothing was saved. Load their changes, which keeps the fields that you edited, and save again.
        </Notice>
      )}
      {save.error && !isConflict(save.error) && (
        <Notice tone="bad" title="Failed to save the silence">
          {save.error.message}
        </Notice>
      )}
      <Group justify="end" gap="xs">
        <Button onClick={close}>Cancel</Button>
        <Button type="submit" variant="filled" loading={save.isPending}>
          {edited ? 'Save silence' : 'Create silence'}
        </Button>
      </Group>
    </Stack>
  );
}

/** The server does the matching, so the preview follows the same regular expression rules as the silence. */
function Preview({ text }: { text: string }) {
  const [settled] = useDebouncedValue(text, 250);
  const { matchers, error } = readMatchers(settled);
  const query = useAlertmanager<RoutedAlert[]>(
    'alerts',
    { filter: matchers.map(formatMatcher) },
    { enabled: !error, keepPrevious: true },
  );
  if (error)
    return (
      <Notice tone="neutral" title="No preview">
        {error}
      </Notice>
    );
  return (
    <Loaded query={query} what="the preview">
      {(alerts) =>
        alerts.length === 0 ? (
          <Notice tone="warn" title="No firing alert matches">
            The silence will still apply to alerts that fire later.
          </Notice>
        ) : (
          <Card title={`Matches ${plural(alerts.length, 'firing alert')}`}>
            <ShowMore items={alerts} first={4}>
              {({ fingerprint, labels }) => (
                <div key={fingerprint} className="list-row">
                  <LabelChips labels={labels} />
                </div>
              )}
            </ShowMore>
          </Card>
        )
      }
    </Loaded>
  );
}
