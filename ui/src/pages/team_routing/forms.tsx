import { Button, Checkbox, Group, SegmentedControl, Stack, Textarea, TextInput } from '@mantine/core';
import { useMutation, useQueryClient } from '@tanstack/react-query';
import { type FormEvent, useState } from 'react';
import { Notice } from '../../components/feedback.tsx';
import {
  type Config,
  type Draft,
  type Field,
  type Kind,
  kinds,
  newDraft,
  newSettings,
  withReceiver,
} from './draft.ts';
import { saveConfig, type Team, testReceiver, wholeCluster } from './requests.ts';

interface Props {
  team: Team;
  onClose: () => void;
}

const example = `route:
  receiver: oncall
receivers:
  - name: oncall
    webhook_configs:
      - url: https://hooks.example.com/alerts
`;

function useSave({ team, onClose }: Props) {
  const client = useQueryClient();
  return useMutation({
    mutationFn: (config: Config | string) => saveConfig(team, config),
    onError: () => void client.invalidateQueries(),
    onSuccess: () => client.invalidateQueries().then(onClose),
  });
}

/** Lines and fields mean something only to those who have written the YAML. */
export function Failure({ title, error, isYaml }: { title: string; error: Error | null; isYaml?: boolean }) {
  if (!error) return null;
  const text = error.message.replace(/^alertmanager_config:(\d+: (?:\S+: )?)/gm, isYaml ? 'Line $1' : '');
  return (
    <Notice tone="bad" title={title}>
      {text.split('\n').map((line, at) => (
        <p key={at}>{line}</p>
      ))}
    </Notice>
  );
}

interface SettingProps {
  field: Field;
  value: unknown;
  stored: unknown;
  isNew: boolean;
  onChange: (value: unknown) => void;
}

function Setting({ field, value, stored, isNew, onChange }: SettingProps) {
  const kept = /^(<secret:|https:\/\/secret\.invalid\/)/.test(String(stored)) ? stored : undefined;
  return (
    <TextInput
      label={field.label}
      type={field.isSecret && !field.example ? 'password' : 'text'}
      autoComplete={field.isSecret ? 'new-password' : 'off'}
      spellCheck={false}
      {...(field.name.endsWith('url') && {
        pattern: '\\s*[hH][tT][tT][pP][sS]?://.+',
        title: 'It must begin with http:// or https://',
      })}
      required={isNew && !field.isOptional}
      placeholder={kept ? 'Stored as a secret. Type to replace it.' : field.example}
      value={value === kept ? '' : String(value ?? '')}
      onChange={(event) => onChange(event.target.value || kept)}
    />
  );
}

export function ReceiverForm({ team, original, onClose }: Props & { original?: Draft }) {
  const config = team.stored?.config;
  const [draft, setDraft] = useState(original ?? newDraft(config));
  const save = useSave({ team, onClose });
  const test = useMutation({ mutationFn: () => testReceiver(team, withReceiver(config, draft), draft.name) });
  const change = (part: Partial<Draft>) => {
    test.reset();
    save.reset();
    setDraft({ ...draft, ...part });
  };
  const { kind, settings } = draft;
  const set = (name: string, value: unknown) => change({ settings: { ...settings, [name]: value } });
  const storedOf = (one: string) => (original?.kind === one ? original.settings : undefined);
  const isTaken = !original && config?.receivers.some(({ name }) => name === draft.name);
  const submit = (event: FormEvent) => {
    event.preventDefault();
    save.mutate(withReceiver(config, draft));
  };
  const checkbox = (name: string, label: string, initial: boolean) => (
    <Checkbox
      label={label}
      checked={Boolean(settings[name] ?? initial)}
      onChange={(event) => set(name, event.target.checked)}
    />
  );
  return (
    <Stack component="form" gap="sm" fz="sm" onSubmit={submit}>
      {!original && (
        <TextInput
          label="Name"
          required
          data-autofocus
          placeholder="oncall"
          value={draft.name}
          error={isTaken && 'Another receiver has this name'}
          onChange={(event) => change({ name: event.target.value })}
        />
      )}
      <SegmentedControl
        aria-label="Integration"
        data={Object.entries(kinds).map(([value, { label }]) => ({ value, label }))}
        value={kind}
        onChange={(one) => change({ kind: one as Kind, settings: storedOf(one) ?? newSettings(one as Kind) })}
      />
      {kinds[kind].fields.map((field) => (
        <Setting
          key={kind + field.name}
          field={field}
          value={settings[field.name]}
          stored={storedOf(kind)?.[field.name]}
          isNew={!storedOf(kind)}
          onChange={(value) => set(field.name, value)}
        />
      ))}
      <p className="muted">
        Allowed hosts:{' '}
        {team.allowedHosts.map((host) => (host === '*' ? 'any public name' : host)).join(', ') ||
          'none yet; ask your admin'}
      </p>
      {kind === 'email' && checkbox('require_tls', 'Require TLS', true)}
      {checkbox('send_resolved', 'Notify when alerts resolve', kind === 'webhook' || kind === 'pagerduty')}
      {draft.matchers !== undefined && (
        <TextInput
          label="Alerts that match"
          description={`They go here instead of to ${config?.route.receiver}.`}
          required
          placeholder={'severity="critical"'}
          spellCheck={false}
          value={draft.matchers}
          onChange={(event) => change({ matchers: event.target.value })}
        />
      )}
      {!config && (
        <p className="muted">
          The first receiver gets all alerts{team.id !== wholeCluster && ` with ${team.selectors}`}.
        </p>
      )}
      {kind === 'pagerduty' && <p className="muted">A test opens an incident. Resolve it in PagerDuty.</p>}
      {test.isSuccess && <Notice tone="good" title="The test notification was delivered" />}
      <Failure title="The test failed" error={test.error} />
      <Failure title="Failed to save the receiver" error={save.error} />
      <Group gap="xs">
        <Button
          mr="auto"
          loading={test.isPending}
          onClick={(event) => event.currentTarget.form?.reportValidity() && test.mutate()}
        >
          Send test
        </Button>
        <Button onClick={onClose}>Cancel</Button>
        <Button type="submit" variant="filled" disabled={isTaken} loading={save.isPending}>
          Save
        </Button>
      </Group>
    </Stack>
  );
}

export function YamlForm({ team, onClose }: Props) {
  const [text, setText] = useState(team.stored?.alertmanager_config ?? example);
  const save = useSave({ team, onClose });
  return (
    <Stack gap="sm">
      <Textarea
        label="alertmanager.yml"
        description="A placeholder such as <secret:…> or https://secret.invalid/… keeps the stored secret. Comments are not stored."
        rows={20}
        spellCheck={false}
        styles={{ input: { fontFamily: 'var(--mantine-font-family-monospace)' } }}
        value={text}
        onChange={(event) => setText(event.target.value)}
      />
      <Failure title="Failed to save the configuration" error={save.error} isYaml />
      <Group gap="xs" justify="end">
        <Button onClick={onClose}>Cancel</Button>
        <Button variant="filled" loading={save.isPending} onClick={() => save.mutate(text)}>
          Save
        </Button>
      </Group>
    </Stack>
  );
}
