import { Button, type ButtonProps, Group, Modal, Stack, TextInput } from '@mantine/core';
import { useMutation, useQueryClient } from '@tanstack/react-query';
import { type SyntheticEvent, useState } from 'react';
import { alertmanagerPath, HttpError, postJson } from '../../api/client.ts';
import { useMay } from '../../api/session.ts';
import type { Labels, RoutedAlert, Silence } from '../../api/types.ts';
import { Notice } from '../../components/feedback.tsx';
import { LabelChips } from '../../components/values.tsx';
import { matchersOf } from '../../lib/matchers.ts';
import type { Alert } from './merge_alerts.ts';
import { useAuthor } from './use_author.ts';

/** A forgotten incident pages again after this time. */
export const daysMax = 7;

export const acknowledgementOf = ({
  labels,
  fingerprint,
  startsAt,
}: {
  labels: Labels;
  fingerprint?: string;
  startsAt: string;
}) => ({
  matchers: matchersOf(labels),
  // The server moves a past start to its own present, so the browser's clock cannot delay it.
  startsAt: new Date(Date.parse(startsAt) - 86_400_000).toISOString(),
  endsAt: new Date(Date.now() + daysMax * 86_400_000).toISOString(),
  acknowledges: { fingerprint, startsAt },
});

/** With `current`, the alert's acknowledgement, it takes the alert over or adds a note. */
export function AcknowledgeButton({
  alert: { state, routed },
  current,
  ...style
}: { alert: Alert; current?: Silence } & ButtonProps) {
  const [opened, open] = useState<Omit<FormProps, 'close'>>();
  const { name } = useAuthor();
  if (!useMay('responder') || !routed) return null;
  const action = !current ? 'Acknowledge' : current.createdBy === name ? 'Add note' : 'Take over';
  const close = () => open(undefined);
  return (
    <>
      {(state === 'firing' || current) && (
        <Button size="compact-sm" {...style} onClick={() => open({ alert: routed, current, action })}>
          {action}
        </Button>
      )}
      {/* It stays mounted, or it could not return the focus. */}
      <Modal
        opened={opened !== undefined}
        onClose={close}
        title={current ? action : 'Acknowledge this alert'}
        centered
      >
        {opened && <Form {...opened} close={close} />}
      </Modal>
    </>
  );
}

interface FormProps {
  alert: RoutedAlert;
  current?: Silence;
  action: string;
  close: () => void;
}

function Form({ alert, current, action, close }: FormProps) {
  const author = useAuthor();
  const client = useQueryClient();
  const [createdBy, setCreatedBy] = useState(author.name);
  const [comment, setComment] = useState('');
  const save = useMutation({
    mutationFn: () =>
      postJson(`${alertmanagerPath}/silences`, {
        ...acknowledgementOf(alert),
        // Its start differs from that of `current`, so the server expires that one, which keeps its note.
        id: current?.id,
        createdBy,
        comment: comment.trim(),
      }),
    onSuccess: async () => {
      author.remember(createdBy);
      await client.invalidateQueries({ queryKey: ['alertmanager'] });
      close();
    },
    onError: () => void client.invalidateQueries({ queryKey: ['alertmanager'] }),
  });
  const isTaken = save.error instanceof HttpError && save.error.status === 409;
  const submit = (event: SyntheticEvent) => {
    event.preventDefault();
    if (!save.isPending) save.mutate();
  };
  return (
    <Stack component="form" onSubmit={submit}>
      <LabelChips labels={alert.labels} />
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
        label="Note"
        required={action === 'Add note'}
        placeholder="What you know, or will do"
        data-autofocus
        value={comment}
        onChange={(event) => setComment(event.target.value)}
      />
      {save.error && (
        <Notice
          tone={isTaken ? 'warn' : 'bad'}
          title={isTaken ? 'Already acknowledged' : 'Failed to acknowledge the alert'}
        >
          {save.error.message}
        </Notice>
      )}
      <Group justify="end" gap="xs">
        <Button onClick={close}>Cancel</Button>
        <Button type="submit" variant="filled" loading={save.isPending}>
          {action}
        </Button>
      </Group>
    </Stack>
  );
}
