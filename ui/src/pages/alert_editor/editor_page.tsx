/** Edits one rule, and replays it over stored history while it is typed. */
import 'uplot/dist/uPlot.min.css';
import '../query/query.css';
import './editor.css';
import { SegmentedControl, Stack } from '@mantine/core';
import { useDebouncedValue } from '@mantine/hooks';
import { useQuery } from '@tanstack/react-query';
import { useEffect, useMemo, useState } from 'react';
import { useFeatures } from '../../api/hooks.ts';
import { useDefaultRange } from '../../api/oldest_sample.ts';
import { useMay, useRuleVerb } from '../../api/session.ts';
import { Loaded, Loading, Notice } from '../../components/feedback.tsx';
import { PageHeader } from '../../components/layout.tsx';
import { parseDuration } from '../../lib/time.ts';
import { updateUrl, useParam } from '../../lib/url_state.ts';
import { suggestedThreshold } from './advice.ts';
import { type Draft, draftOf, isRecording, nameOf, newDraft, readDraft } from './draft.ts';
import { ConditionFields, CounterNotice, NotificationFields, RecordFields, useCounter } from './fields.tsx';
import { RestrictionNotice, TenantField, useNewPlace } from './place.tsx';
import { previewRanges, rangesFor } from './preview.ts';
import { PreviewCards } from './preview_cards.tsx';
import { loadOriginal, type Original } from './requests.ts';
import { SaveCard } from './save_card.tsx';
import { SelectorWarnings } from './selector_warnings.tsx';
import { useValues } from './threshold_graph.tsx';

const settleMs = 400;

function obstacleOf(original: Original | undefined, hasApi: boolean, isEditor: boolean): string {
  if (original && original.source !== 'api')
    return `This rule comes from ${original.namespace}. Replace it there with the YAML below.`;
  if (!hasApi)
    return 'Add the YAML to a rule file. To save from here, start the nodes with --web.enable-rules-api.';
  return isEditor ? '' : 'Saving needs the role editor. You can copy the YAML instead.';
}

export default function AlertEditorPage() {
  const [link] = useState(() => Object.fromEntries(new URLSearchParams(location.search)));
  const features = useFeatures();
  const hasApi = features.data?.data.api?.rules_api === true;
  const isEditor = useMay('editor');
  const query = useQuery({
    queryKey: ['edited rule', link],
    queryFn: async () => ({ data: link['rule'] ? await loadOriginal(link, hasApi && isEditor) : undefined }),
    enabled: features.isFetched,
    staleTime: Infinity,
    gcTime: 0,
  });
  const recent = useDefaultRange('7d', Object.keys(previewRanges));
  if (!features.isFetched || !recent) return <Loading />;
  return (
    <Loaded query={query} what="the rule">
      {(opened) => (
        <AlertEditor opened={opened} recent={recent} obstacle={obstacleOf(opened, hasApi, isEditor)} />
      )}
    </Loaded>
  );
}

/** Changed fields are kept in the URL, so that a draft survives a reload and can be shared. */
function useDraft(original: Original | undefined) {
  const [params] = useState(() => new URLSearchParams(location.search));
  const base = useMemo(
    () =>
      original
        ? draftOf(original.rule)
        : newDraft(params.get('expr') ?? '', params.get('title') ?? '', params.get('kind') ?? undefined),
    [original, params],
  );
  const [draft, setDraft] = useState(
    () =>
      Object.fromEntries(
        Object.entries(base).map(([name, text]) => [name, params.get(name) ?? text]),
      ) as Draft,
  );
  const [settled] = useDebouncedValue(draft, settleMs);
  useEffect(() => {
    updateUrl((next) => {
      for (const [name, text] of Object.entries(settled)) {
        if (name === 'kind') continue;
        if (text === base[name as keyof Draft]) next.delete(name);
        else next.set(name, text);
      }
    });
  }, [settled, base]);
  const change = (fields: Partial<Draft>) => setDraft((before) => ({ ...before, ...fields }));
  // The query editor keeps its own text, so it is remounted when the query is replaced from outside.
  const [given, setGiven] = useState({ value: draft.value, count: 0 });
  const choose = (value: string, fields?: Partial<Draft>) => {
    change({ ...fields, value });
    setGiven(({ count }) => ({ value, count: count + 1 }));
  };
  return { draft, settled, change, given, choose, ...readDraft(draft, original?.rule) };
}

/** Offers a threshold once for each query, unless the user has entered one. */
function useSuggestion(
  { draft, change }: ReturnType<typeof useDraft>,
  { data }: ReturnType<typeof useValues>,
  isSuitable: boolean,
) {
  const [last, setLast] = useState({ value: '', threshold: '' });
  if (
    !isSuitable ||
    !data?.lines.length ||
    !draft.operator ||
    data.value !== draft.value ||
    data.value === last.value
  )
    return;
  const threshold = suggestedThreshold(
    data.lines.flatMap(({ values }) => values.filter((value) => value !== null)),
    draft.operator,
  );
  const isWanted = draft.threshold === '' || draft.threshold === last.threshold;
  setLast({ value: data.value, threshold: isWanted ? threshold : '' });
  if (isWanted) change({ threshold });
}

/** After a save, a reload opens the saved rule. */
function linkTo({ namespace, group, rule }: Original) {
  const nth = group.rules.filter((one) => nameOf(one) === nameOf(rule)).indexOf(rule);
  updateUrl((params) => {
    for (const [name, value] of Object.entries({
      file: namespace,
      group: group.name,
      rule: nameOf(rule),
      nth,
    }))
      params.set(name, String(value));
    for (const name of ['expr', 'title', 'kind']) params.delete(name);
  });
}

function AlertEditor({
  opened,
  recent,
  obstacle,
}: {
  opened: Original | undefined;
  recent: string;
  obstacle: string;
}) {
  const [original, setOriginal] = useState(opened);
  const form = useDraft(original);
  const fresh = useNewPlace(!original && !obstacle);
  const place = original ?? fresh.place;
  const [settledPlace] = useDebouncedValue(place, settleMs);
  const [linked, setRange] = useParam('range', recent);
  const ranges = rangesFor(settledPlace.group.interval);
  const range = ranges.includes(linked) ? linked : (ranges.findLast((one) => one !== '30d') ?? '1h');
  const { tenant } = place;
  const scope = useMemo(() => {
    const end = Math.floor(Date.now() / 1000);
    return { start: end - (parseDuration(range) ?? 0) / 1000, end, tenant };
  }, [range, tenant]);
  const values = useValues(form.settled, scope);
  const counter = useCounter(form.draft);
  useSuggestion(form, values, counter === undefined);
  const isRecord = isRecording(form.draft);
  const verb = useRuleVerb(original ? 'Edit' : 'Create');
  const onSaved = (saved: Original) => {
    linkTo(saved);
    setOriginal(saved);
  };
  return (
    <>
      <PageHeader
        title={`${verb} ${original ? nameOf(original.rule) : isRecord ? 'recording rule' : 'alert'}`}
        description={
          isRecord
            ? "A recording rule stores the query's result as a new metric, from now on."
            : "The preview replays the rule over stored history with today's routes. It sends nothing."
        }
      >
        {!original && <TenantField />}
        <SegmentedControl aria-label="Preview range" data={ranges} value={range} onChange={setRange} />
      </PageHeader>
      <div className="alert-editor">
        <Stack>
          <ConditionFields form={form}>
            {counter && <CounterNotice form={form} counter={counter} />}
            <RestrictionNotice place={settledPlace} />
            {values.error && (
              <Notice tone="bad" title="Query failed">
                {values.error.message}
              </Notice>
            )}
            {values.data?.lines[0] && !values.isPlaceholderData && (
              <SelectorWarnings expr={form.settled.value} scope={scope} />
            )}
          </ConditionFields>
          <PreviewCards
            form={form}
            values={values}
            original={original}
            scope={scope}
            place={settledPlace}
            period={previewRanges[range] ?? range}
          />
        </Stack>
        <Stack>
          {isRecord ? <RecordFields form={form} /> : <NotificationFields form={form} />}
          <SaveCard
            original={original}
            place={place}
            obstacle={obstacle}
            onSaved={onSaved}
            rule={form.rule}
            isRecording={isRecord}
            isNamed={form.draft.name.trim() !== ''}
          >
            {original ? (
              <p className="muted">
                In the group {place.group.name} of the namespace {place.namespace}.
              </p>
            ) : (
              fresh.fields
            )}
          </SaveCard>
        </Stack>
      </div>
    </>
  );
}
