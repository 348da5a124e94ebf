import {
  ActionIcon,
  Button,
  Group,
  Modal,
  SegmentedControl,
  Stack,
  TextInput,
  type TextInputProps,
  Tooltip,
} from '@mantine/core';
import { useMutation, useQueryClient } from '@tanstack/react-query';
import { type LucideIcon, Search } from 'lucide-react';
import { type ReactNode, useState } from 'react';
import { type Role, useMay, useSession } from '../api/session.ts';
import { formatCount } from '../lib/format.ts';
import { anchoredRegex, parseFilter } from '../lib/matchers.ts';
import { Notice } from './feedback.tsx';

export function IconButton({
  label,
  icon: Icon,
  onClick,
  disabled,
}: {
  label: string;
  icon: LucideIcon;
  onClick: () => void;
  disabled?: boolean;
}) {
  return (
    <Tooltip label={label} openDelay={300}>
      <ActionIcon
        aria-label={label}
        onClick={() => onClick()}
        disabled={disabled}
        bg={disabled ? 'none' : undefined}
      >
        <Icon />
      </ActionIcon>
    </Tooltip>
  );
}

interface ValueProps {
  value: string;
  onChange: (value: string) => void;
}

export function FilterInput({
  label,
  example,
  value,
  onChange,
}: ValueProps & { label: string; example?: string }) {
  const invalid = parseFilter(value).matchers.find(
    (matcher) => matcher.isRegex && !anchoredRegex(matcher.value),
  );
  return (
    <TextInput
      type="search"
      aria-label={label}
      placeholder={example ? `${label}: text or ${example}` : label}
      leftSection={<Search />}
      flex="1 1 260px"
      spellCheck={false}
      data-autofocus
      error={invalid && `Invalid regular expression for ${invalid.name}`}
      value={value}
      onChange={(event) => onChange(event.target.value)}
    />
  );
}

/** Chooses one of `states`, or '' for all, and shows how many items are in each. */
export function StateFilter({
  states,
  itemStates,
  unlisted = {},
  value,
  onChange,
}: ValueProps & {
  states: readonly string[];
  itemStates: string[];
  /** By state, the number of items that are missing from `itemStates`. */
  unlisted?: Record<string, number>;
}) {
  const countOf = (state: string) =>
    itemStates.filter((item) => item === state).length + (unlisted[state] ?? 0);
  const total = Object.values(unlisted).reduce((sum, count) => sum + count, itemStates.length);
  const options = ['', ...states].map((state) => ({
    value: state || 'all',
    label: (
      <span style={{ textTransform: 'capitalize' }}>
        {state || 'all'} <span className="muted">{formatCount(state ? countOf(state) : total)}</span>
      </span>
    ),
  }));
  return (
    <SegmentedControl
      aria-label="State"
      withItemsBorders={false}
      data={options}
      value={value || 'all'}
      onChange={(state) => onChange(state === 'all' ? '' : state)}
    />
  );
}

/** A text field that applies on Enter or blur. `onCommit` returns an error message to reject the text. */
export function CommitInput({
  value,
  onCommit,
  ...props
}: TextInputProps & { value: string; onCommit: (text: string) => string | undefined }) {
  const [draft, setDraft] = useState<{ base: string; text: string; error?: string }>();
  const edit = draft?.base === value ? draft : undefined;
  const commit = () => {
    if (!edit) return;
    const error = onCommit(edit.text.trim());
    setDraft(error ? { ...edit, error } : undefined);
  };
  return (
    <TextInput
      {...props}
      value={edit?.text ?? value}
      error={edit?.error}
      onChange={(event) => setDraft({ base: value, text: event.target.value })}
      onBlur={commit}
      onKeyDown={(event) => event.key === 'Enter' && commit()}
    />
  );
}

interface ConfirmProps {
  label: string;
  title: string;
  action: () => Promise<unknown>;
  /** The button is hidden from users without this role. */
  needs?: Role;
  /** The arguments of `torchring cluster` that do the same, for a node that takes no such change from a browser. */
  command?: string;
  /** What the action will do. */
  children: ReactNode;
}

/** Asks before it acts, shows a refusal in the dialog, and refreshes the page's data afterwards. */
export function ConfirmButton({ label, title, action, needs = 'admin', command, children }: ConfirmProps) {
  const isAllowed = useMay(needs);
  const isLocked = useSession().isClusterLocked === true && command !== undefined;
  const [isOpen, setOpen] = useState(false);
  const client = useQueryClient();
  const mutation = useMutation({
    mutationFn: action,
    onSuccess: () => {
      setOpen(false);
      return client.invalidateQueries();
    },
  });
  const open = () => {
    mutation.reset();
    setOpen(true);
  };
  if (!isAllowed) return null;
  return (
    <>
      <Button size="compact-sm" onClick={open}>
        {label}
      </Button>
      <Modal opened={isOpen} onClose={() => setOpen(false)} title={title} centered>
        <Stack>
          <div>{children}</div>
          {isLocked && (
            <Notice tone="warn" title="Run this on a node">
              <p>
                <code>torchring cluster {command}</code>
              </p>
              <p>
                In a browser, this needs an admin's login or <code>--web.enable-admin-api</code>.
              </p>
            </Notice>
          )}
          {mutation.error && (
            <Notice tone="bad" title="The request failed">
              {mutation.error.message}
            </Notice>
          )}
          <Group justify="end" gap="xs">
            <Button data-autofocus onClick={() => setOpen(false)}>
              Cancel
            </Button>
            <Button
              variant="filled"
              color="red.9"
              disabled={isLocked}
              loading={mutation.isPending}
              onClick={() => mutation.mutate()}
            >
              {label}
            </Button>
          </Group>
        </Stack>
      </Modal>
    </>
  );
}

/** A filter that a link has set, and that no field shows. */
export function ActiveFilter({ text, onClear }: { text: string; onClear: () => void }) {
  return (
    <button type="button" className="chip" title="Remove this filter" onClick={onClear}>
      {text} ✕
    </button>
  );
}
