import { Button, Group, Modal, Stack, TextInput } from '@mantine/core';
import { useMutation, useQueryClient } from '@tanstack/react-query';
import { type SyntheticEvent, useState } from 'react';
import { alertmanagerPath, postJson } from '../../api/client.ts';
import { useMay } from '../../api/session.ts';
import type { RoutedAlert } from '../../api/types.ts';
import { Notice } from '../../components/feedback.tsx';
import { LabelChips } from '../../components/values.tsx';
import { matchersOf } from '../../lib/matchers.ts';
import type { Alert } from './merge_alerts.ts';
import { useAuthor } from './use_author.ts';

/** A forgotten incident pages again after this time. */
const daysMax = 7;

export function AcknowledgeButton({ alert: { state, routed } }: { alert: Alert }) {
  const [opened, open] = useState<RoutedAlert>();
  if (!useMay('responder') || !routed) return null;
  return (
    <>
      {state === 'firing' && (
        <Button size="compact-sm" onClick={() => open(routed)}>
          Acknowledge
        </Button>
      )}
      {opened && (
        <Modal opened onClose={() => open(undefined)} title="Acknowledge this alert" centered>
          <Form alert={opened} close={() => open(undefined)} />
        </Modal>
      )}
    </>
  );
}

function Form({
  alert: { labels, fingerprint, startsAt },
  close,
}: {
  alert: RoutedAlert;
  close: () => void;
}) {
  const author = useAuthor();
  const client = useQueryClient();
  const [createdBy, setCreatedBy] = useState(author.name);
  const [comment, setComment] = useState('');
  const save = useMutation({
    mutationFn: () =>
      postJson(`${alertmanagerPath}/silences`, {
        matchers: matchersOf(labels),
        // The server moves a past start to its own present, so the browser's clock cannot delay it.
        startsAt,
        endsAt: new Date(Date.now() + daysMax * 86_400_000).toISOString(),
        createdBy,
        comment: comment.trim(),
        acknowledges: { fingerprint, startsAt },
      }),
    onSuccess: async () => {
      author.remember(createdBy);
      await client.invalidateQueries({ queryKey: ['alertmanager'] });
      close();
    },
  });
  const submit = (event: SyntheticEvent) => {
    event.preventDefault();
    save.mutate();
  };
  return (
    <Stack component="form" onSubmit={submit}>
      <LabelChips labels={labels} />
      <p>
        It stops paging until it resolves, for at most {daysMax} days. Receivers still get the resolution, and
        the next incident pages again.
      </p>
      <TextInput
        label="Your name"
        required
        withAsterisk={false}
        readOnly={author.isFixed}
        data-autofocus={!author.name || undefined}
        value={createdBy}
        onChange={(event) => setCreatedBy(event.target.value)}
      />
      <TextInput
        label="Comment"
        placeholder="Optional"
        data-autofocus
        value={comment}
        onChange={(event) => setComment(event.target.value)}
      />
      {save.error && (
        <Notice tone="bad" title="Failed to acknowledge the alert">
          {save.error.message}
        </Notice>
      )}
      <Group justify="end" gap="xs">
        <Button onClick={close}>Cancel</Button>
        <Button type="submit" variant="filled" loading={save.isPending}>
          Acknowledge
        </Button>
      </Group>
    </Stack>
  );
}
