/** The events of a dashboard's Prometheus annotation queries. Every graph marks them. */
import { createContext, type ReactNode, use, useMemo } from 'react';
import { type Dashboard, requestsOf, textOf } from '../../../../src/server/dashboards/index.ts';
import { gapColor, useGapsOf } from '../../api/gaps.ts';
import type { Series } from '../../api/types.ts';
import { Notice } from '../../components/feedback.tsx';
import { fillLegend } from './data/frames.ts';
import { useResults } from './use_results.ts';
import type { View } from './use_view.ts';

export interface Annotation {
  startMs: number;
  endMs: number;
  text: string;
  color: string;
}

export const AnnotationContext = createContext<Annotation[]>([]);

/** Adds the gaps that a panel's results warn of to the dashboard's annotations. */
export function WithGaps({ warnings, children }: { warnings: string[]; children: ReactNode }) {
  const [events, gaps] = [use(AnnotationContext), useGapsOf(warnings)];
  const annotations = useMemo(
    () => [
      ...events,
      ...gaps.map(({ minTime, maxTime, description }) => ({
        startMs: minTime,
        endMs: maxTime,
        text: `Gap: ${description}`,
        color: gapColor,
      })),
    ],
    [events, gaps],
  );
  return <AnnotationContext value={annotations}>{children}</AnnotationContext>;
}

const points = 500;
const annotationsMax = 1_000;

/** Consecutive samples other than zero form one event. */
function spansOf({ values = [] }: Series, stepMs: number, isValueTime: boolean): [number, number][] {
  const spans: [number, number][] = [];
  for (const [seconds, value] of values) {
    if (Number(value) === 0) continue;
    const [time, last] = [isValueTime ? Number(value) : seconds * 1000, spans.at(-1)];
    if (last && time >= last[1] && time - last[1] <= stepMs) last[1] = time;
    else spans.push([time, time]);
  }
  return spans;
}

export function AnnotationProvider({
  dashboard,
  view,
  children,
}: {
  dashboard: Dashboard;
  view: View;
  children: ReactNode;
}) {
  const requests = dashboard.annotations.flatMap((panel, index) =>
    requestsOf(panel, view.values, view.period, points).map((request) => ({
      ...request,
      refId: String(index),
    })),
  );
  const { data } = useResults(requests, view.period, view.nowMs, requests.length > 0);
  const annotations = useMemo(
    () =>
      (data?.results ?? [])
        .flatMap(({ request, data: result }) => {
          const { name, titleFormat, textFormat, iconColor, useValueForTime } =
            dashboard.annotations[Number(request.refId)]?.options ?? {};
          const format = [titleFormat || name, textFormat].map(textOf).filter(Boolean).join(': ');
          return (result.resultType === 'matrix' ? result.result : []).flatMap((series) =>
            spansOf(series, request.stepMs ?? 0, Boolean(useValueForTime)).map(([startMs, endMs]) => ({
              startMs,
              endMs,
              text: fillLegend(format, series.metric),
              color: textOf(iconColor) || 'red',
            })),
          );
        })
        .slice(0, annotationsMax),
    [data, dashboard],
  );
  return (
    <AnnotationContext value={annotations}>
      {data?.errors.map((error) => (
        <Notice key={error} tone="warn" title="Failed to load annotations">
          {error}
        </Notice>
      ))}
      {annotations.length === annotationsMax && (
        <Notice tone="warn" title={`Only the first ${annotationsMax} annotation events are drawn`} />
      )}
      {children}
    </AnnotationContext>
  );
}
