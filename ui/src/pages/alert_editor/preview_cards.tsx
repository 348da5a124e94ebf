import { Loader } from '@mantine/core';
import { BellPlus } from 'lucide-react';
import { Empty, Loading, Notice, Warnings } from '../../components/feedback.tsx';
import { Card } from '../../components/layout.tsx';
import { formatDuration } from '../../lib/time.ts';
import { EmptyReason } from '../query/empty_reason.tsx';
import { type Draft, draftOf, isRecording, isSameRule, readDraft } from './draft.ts';
import type { Form } from './fields.tsx';
import { Headline, Incidents, Timeline, timelineStates } from './outcome.tsx';
import { type Original, type Place, type Scope, usePreview } from './requests.ts';
import { drawnCondition, ThresholdGraph, type useValues } from './threshold_graph.tsx';

interface Props {
  /** `settled` follows the draft once the user stops typing. */
  form: Form & { settled: Draft };
  values: ReturnType<typeof useValues>;
  original: Original | undefined;
  place: Place;
  scope: Scope;
  period: string;
}

export function PreviewCards({
  form: { draft, settled, change, choose },
  values,
  original,
  place,
  scope,
  period,
}: Props) {
  const isAlert = !isRecording(draft);
  const rule = isAlert ? readDraft(settled, original?.rule).rule : undefined;
  const isChanged = original && rule && !isSameRule(original.rule, rule);
  const current = usePreview(place, rule && original && !isChanged ? original.rule : rule, scope);
  const former = usePreview(place, isChanged ? original.rule : undefined, scope);
  const [after, before, error] = [current.data?.data, former.data?.data, current.error ?? former.error];
  const isBusy = current.isFetching || former.isFetching || values.isFetching || draft !== settled;
  const warnings = [...new Set([values, current, former].flatMap(({ data }) => data?.warnings ?? []))];
  const saved = original && drawnCondition(draftOf(original.rule));
  if (!values.isEnabled || (values.error && !after))
    return (
      <Card>
        <Empty icon={BellPlus} title="Start with a valid query">
          Its history appears here{isAlert && ', with the times at which the alert would have paged'}.
        </Empty>
      </Card>
    );
  return (
    <>
      <section className="card alert-preview" aria-busy={isBusy}>
        <div className="headlines" style={isAlert ? undefined : { display: 'none' }}>
          {before && <Headline preview={before} period={period} label="Before" />}
          {after && <Headline preview={after} period={period} label={before && 'After'} />}
          {isAlert && !after && !error && (
            <p className="muted">
              {rule || isBusy
                ? `Replaying the last ${period}…`
                : 'Complete the fields to see when the alert would have paged.'}
            </p>
          )}
          {error && (
            <Notice tone="bad" title="Failed to preview the rule">
              {error.message}
            </Notice>
          )}
        </div>
        {isBusy && <Loader size={16} className="preview-loader" />}
        <Warnings warnings={warnings} />
        {draft.operator && values.data?.shortHistoryMs && (
          <Notice
            tone="info"
            title={`The query has data only within the last ${formatDuration(values.data.shortHistoryMs, 2)}`}
          >
            The rule may page more often than this preview shows.
          </Notice>
        )}
        {values.isLoading && <Loading />}
        {values.data?.lines.length === 0 && (
          <EmptyReason
            expr={values.data.value}
            times={values.data.grid}
            tenant={scope.tenant}
            onUse={values.data.value === draft.value ? choose : undefined}
          />
        )}
        {values.data?.lines[0] && (
          <ThresholdGraph
            values={values.data}
            threshold={drawnCondition(draft).threshold}
            before={saved?.value === values.data.value ? saved.threshold : undefined}
            onPick={draft.operator ? (threshold) => change({ threshold }) : undefined}
          />
        )}
        {before && <Timeline label="Before" preview={before} />}
        {after && <Timeline label={before ? 'After' : 'State'} preview={after} />}
        <footer className="muted">
          <p>
            {values.data?.lines[0] &&
              `${values.data.note} ${draft.operator && 'Click to set the threshold.'}`}
          </p>
          {after &&
            timelineStates.map((state) => (
              <span key={state}>
                <i data-state={state} /> {state}
              </span>
            ))}
        </footer>
      </section>
      {after && <Incidents preview={after} />}
    </>
  );
}
