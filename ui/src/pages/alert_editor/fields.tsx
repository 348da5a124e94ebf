import { NativeSelect, Stack, Textarea, TextInput } from '@mantine/core';
import { type ReactNode, useState } from 'react';
import { Card } from '../../components/layout.tsx';
import { formatInUnit } from '../../lib/format.ts';
import { useUrlParams } from '../../lib/url_state.ts';
import { Editor } from '../query/editor.tsx';
import { unitOf } from '../query/expression.ts';
import { conditionFor, type Draft, isCondition, isNumber } from './draft.ts';

export interface Form {
  draft: Draft;
  errors: Partial<Draft>;
  change: (fields: Partial<Draft>) => void;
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
  const { draft, change } = form;
  const offered = [...new Set(useUrlParams().getAll('expr'))];
  // The editor owns its text, so it gets a new one only when another query is chosen.
  const [given, setGiven] = useState(draft.value);
  const choose = (expr: string) => {
    change(conditionFor(expr));
    setGiven(conditionFor(expr).value);
  };
  // A comparison that is typed into the query takes the place of the threshold.
  const type = (value: string) =>
    value !== draft.value &&
    change({ value, ...(isCondition(value) && !isCondition(draft.value) && { operator: '' }) });
  const unit = unitOf(draft.value);
  return (
    <section className="card query-panel" aria-label="Condition">
      {offered.length > 1 && (
        <NativeSelect
          size="xs"
          aria-label="Query of the panel"
          data={offered}
          onChange={(event) => choose(event.target.value)}
        />
      )}
      <div>
        <Editor expr={given} onChange={type} />
      </div>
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
        {draft.operator && unit && isNumber(draft.threshold) && (
          <span className="muted">({formatInUnit(Number(draft.threshold), unit)})</span>
        )}
        <span>for</span>
        <TextInput aria-label="For" placeholder="0s" w={68} {...field(form, 'for')} />
        <span>and keep firing for</span>
        <TextInput aria-label="Keep firing for" placeholder="0s" w={68} {...field(form, 'keep')} />
      </div>
      {children}
    </section>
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
      </Stack>
    </Card>
  );
}
