import { Button, NativeSelect, Stack, Textarea, TextInput } from '@mantine/core';
import type { ReactNode } from 'react';
import { Notice } from '../../components/feedback.tsx';
import { Card } from '../../components/layout.tsx';
import { formatInUnit } from '../../lib/format.ts';
import { useUrlParams } from '../../lib/url_state.ts';
import { Editor } from '../query/editor.tsx';
import { describe, plainMetric, suggestion, unitOf } from '../query/expression.ts';
import { useMetadata } from '../query/use_metadata.ts';
import { hasBuiltIns, ruleGrid, useBuiltIns } from '../query/variables.ts';
import { conditionFor, type Draft, isCondition, isRecording } from './draft.ts';
import { readThreshold } from './thresholds.ts';

export interface Form {
  draft: Draft;
  errors: Partial<Draft>;
  change: (fields: Partial<Draft>) => void;
  /** The text that last replaced the query, and the number of replacements so far. */
  given: { value: string; count: number };
  /** Replaces the query. */
  choose: (value: string, fields?: Partial<Draft>) => void;
}

const operators = Object.entries({
  '>': 'is above',
  '>=': 'is at least',
  '<': 'is below',
  '<=': 'is at most',
  '==': 'equals',
  '!=': 'is not',
  '': 'returns a series',
}).map(([value, label]) => ({ value, label }));

const field = ({ draft, errors, change }: Form, name: keyof Draft) => ({
  value: draft[name],
  error: draft[name] !== '' && errors[name],
  spellCheck: false,
  onChange: (event: { target: { value: string } }) => change({ [name]: event.target.value }),
});

export function ConditionFields({ form, children }: { form: Form; children: ReactNode }) {
  const { draft, change, given, choose } = form;
  const offered = [...new Set(useUrlParams().getAll('expr'))];
  const withBuiltIns = useBuiltIns();
  // A comparison that is typed into the query takes the place of the threshold.
  const type = (value: string) =>
    value !== draft.value &&
    change({ value, ...(isCondition(value) && !isCondition(draft.value) && { operator: '' }) });
  return (
    <section className="card query-panel" aria-label="Condition">
      {offered.length > 1 && (
        <NativeSelect
          size="xs"
          aria-label="Query of the panel"
          data={offered}
          onChange={(event) =>
            choose(conditionFor(event.target.value).value, conditionFor(event.target.value))
          }
        />
      )}
      <div>
        <Editor key={given.count} expr={given.value} onChange={type} />
      </div>
      {hasBuiltIns(draft.value) && (
        <Notice
          tone="warn"
          title="A rule cannot have Grafana's variables"
          action={
            <Button size="xs" onClick={async () => choose(await withBuiltIns(draft.value, ruleGrid))}>
              Replace them
            </Button>
          }
        />
      )}
      {!isRecording(draft) && <Sentence form={form} />}
      {children}
    </section>
  );
}

/** Shows a plain number in the query's unit, and a number with a unit as the rule stores it. */
function thresholdHint({ value, threshold }: Draft): string | undefined {
  const [{ number }, unit] = [readThreshold(threshold, value), unitOf(value)];
  return number !== threshold.trim() ? number : unit && formatInUnit(Number(number), unit);
}

function Sentence({ form }: { form: Form }) {
  const { draft } = form;
  const hint = draft.operator && thresholdHint(draft);
  return (
    <div className="sentence">
      <span>Fire when it</span>
      <NativeSelect aria-label="Comparison" data={operators} {...field(form, 'operator')} />
      {draft.operator && (
        <TextInput
          aria-label="Threshold"
          placeholder="number"
          w={`max(90px, ${draft.threshold.length + 4}ch)`}
          {...field(form, 'threshold')}
        />
      )}
      {hint && <span className="muted">({hint})</span>}
      <span>for</span>
      <TextInput aria-label="For" placeholder="0s" w={68} {...field(form, 'for')} />
      <span>and keep firing for</span>
      <TextInput aria-label="Keep firing for" placeholder="0s" w={68} {...field(form, 'keep')} />
    </div>
  );
}

/** Suggests a replacement if the alert's query is a raw counter. Null while the metric's type loads. */
export function useCounter(draft: Draft) {
  const metric = draft.operator ? plainMetric(draft.value) : undefined;
  const metadata = useMetadata(metric ? [metric] : []);
  if (!metric) return undefined;
  return metadata ? suggestion(metric, draft.value.trim(), describe(metadata, metric)?.type) : null;
}

export function CounterNotice({ form, counter }: { form: Form; counter: { label: string; expr: string } }) {
  return (
    <Notice
      tone="warn"
      title={`${plainMetric(form.draft.value)} only grows`}
      action={
        <Button size="xs" variant="filled" onClick={() => form.choose(counter.expr, { threshold: '' })}>
          {`Use the ${counter.label.toLowerCase()}`}
        </Button>
      }
    >
      An alert on its value would fire until the next restart.
    </Notice>
  );
}

export function RecordFields({ form }: { form: Form }) {
  return (
    <Card title="New metric" padded>
      <Stack gap="xs">
        <TextInput label="Name" placeholder="Example: job:requests:rate5m" {...field(form, 'name')} />
        <TextInput
          label="Labels"
          description="They are added to each series."
          placeholder={'Example: team="shop"'}
          {...field(form, 'labels')}
        />
      </Stack>
    </Card>
  );
}

export function NotificationFields({ form }: { form: Form }) {
  return (
    <Card title="Notification" padded>
      <Stack gap="xs">
        <TextInput label="Name" placeholder="Example: HighErrorRate" {...field(form, 'name')} />
        <TextInput
          label="Labels"
          description="They decide which receiver is paged."
          placeholder={'Example: team="shop"'}
          {...field(form, 'labels')}
        />
        <Textarea
          label="Summary"
          resize="vertical"
          placeholder="Example: {{ $labels.instance }} is at {{ $value | humanize }}"
          {...field(form, 'summary')}
        />
        <Textarea
          label="Description"
          resize="vertical"
          placeholder="What to check first"
          {...field(form, 'description')}
        />
        <TextInput label="Runbook URL" placeholder="https://…" {...field(form, 'runbook')} />
      </Stack>
    </Card>
  );
}
