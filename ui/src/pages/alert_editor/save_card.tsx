import { Button, Group, Stack } from '@mantine/core';
import { useClipboard } from '@mantine/hooks';
import { useMutation } from '@tanstack/react-query';
import { Check, Copy } from 'lucide-react';
import { type ReactNode, useRef } from 'react';
import { Link, useLocation } from 'wouter';
import { stringify } from 'yaml';
import { ConfirmButton } from '../../components/controls.tsx';
import { Notice } from '../../components/feedback.tsx';
import { Card } from '../../components/layout.tsx';
import { Yaml } from '../../components/values.tsx';
import { pageLink } from '../../lib/url_state.ts';
import { nameOf, type RuleConfig } from './draft.ts';
import { deleteRule, type Original, type Place, saveRule } from './requests.ts';

interface Props {
  rule: RuleConfig | undefined;
  isNamed: boolean;
  isRecording: boolean;
  original: Original | undefined;
  place: Place;
  /** Why the rule cannot be saved from here, or empty. */
  obstacle: string;
  onSaved: (saved: Original) => void;
  /** The fields that choose the place of a new rule. */
  children: ReactNode;
}

export function SaveCard({
  rule,
  isNamed,
  isRecording,
  original,
  place,
  obstacle,
  onSaved,
  children,
}: Props) {
  const save = useMutation({
    mutationFn: (one: RuleConfig) => saveRule(place, one, original?.rule),
    onSuccess: onSaved,
  });
  const isSaved = save.isSuccess && JSON.stringify(save.variables) === JSON.stringify(rule);
  const clipboard = useClipboard();
  const shown = useRef<HTMLDivElement>(null);
  const yaml = rule
    ? stringify(original ? [rule] : { groups: [{ name: place.group.name, rules: [rule] }] }, {
        lineWidth: 0,
        version: '1.1',
      })
    : '';
  const copy = () => {
    // Browsers offer the clipboard only over HTTPS and on localhost.
    if (!isSecureContext && shown.current) getSelection()?.selectAllChildren(shown.current);
    clipboard.copy(yaml);
  };
  return (
    <Card title="Rule" padded>
      <Stack gap="sm" fz="sm">
        {obstacle ? <p className="muted">{obstacle}</p> : children}
        <Group gap="xs" grow>
          <Button
            variant={obstacle ? 'filled' : 'default'}
            disabled={!rule}
            leftSection={clipboard.copied ? <Check /> : <Copy />}
            onClick={copy}
          >
            {clipboard.copied ? 'Copied' : 'Copy YAML'}
          </Button>
          {!obstacle && (
            <Button
              variant="filled"
              disabled={!rule || !isNamed || isSaved}
              loading={save.isPending}
              onClick={() => rule && save.mutate(rule)}
            >
              {isRecording ? 'Save rule' : 'Save alert'}
            </Button>
          )}
        </Group>
        {rule && !isNamed && <p className="muted">The rule needs a name.</p>}
        {clipboard.error && (
          <p className="muted">The browser denies access to the clipboard. Copy the text below.</p>
        )}
        {save.error && (
          <Notice tone="bad" title="Failed to save the rule">
            {save.error.message}
          </Notice>
        )}
        {isSaved && (
          <Notice tone="good" title="Saved">
            <Link href={pageLink(isRecording ? '/rules' : '/alerts', { filter: rule ? nameOf(rule) : '' })}>
              See its state
            </Link>
          </Notice>
        )}
        {yaml && (
          <div ref={shown}>
            <Yaml text={yaml} />
          </div>
        )}
        {original && !obstacle && <DeleteButton original={original} />}
      </Stack>
    </Card>
  );
}

function DeleteButton({ original }: { original: Original }) {
  const [, navigate] = useLocation();
  const { rule, group, namespace } = original;
  const remove = async () => {
    await deleteRule(original);
    navigate('/rules');
  };
  return (
    <div>
      <ConfirmButton label="Delete rule" title={`Delete ${nameOf(rule)}?`} needs="editor" action={remove}>
        This removes the rule from the group {group.name} in {namespace}.{' '}
        {rule.record
          ? 'Its series end, and their history stays.'
          : 'Its alerts resolve, and it pages no more.'}
      </ConfirmButton>
    </div>
  );
}
