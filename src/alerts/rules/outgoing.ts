/** Prepares outgoing alerts: adds missing external labels, applies `alert_relabel_configs`, converts to API form. */
import { rememberLast } from '../../lib/base/index.ts';
import { type Labels, LabelsBuilder } from '../../lib/model/index.ts';
import type { Alert } from './alert.ts';
import type { PostedAlert } from './types.ts';

export interface OutgoingOptions {
  readonly externalLabels: Labels;
  readonly externalUrl: string;
  /** undefined: the alert is dropped. */
  readonly relabel: (labels: Labels) => Labels | undefined;
}

const isoTime = (timeMs: number): string => new Date(timeMs).toISOString();

/** Undefined if relabeling drops the alert. */
export function outgoingLabels(labels: Labels, options: OutgoingOptions): Labels | undefined {
  const builder = new LabelsBuilder(labels);
  for (const [name, value] of options.externalLabels) if (builder.get(name) === '') builder.set(name, value);
  return options.relabel(builder.labels());
}

/** For the alerts of one evaluation, which share their link and most of their times. */
export function posterOf(expr: string, options: OutgoingOptions): (alert: Alert) => PostedAlert | undefined {
  const query = new URLSearchParams([['g0.expr', expr]]).toString();
  const generatorURL = `${options.externalUrl.replace(/\/$/, '')}/graph?${query}&g0.tab=1`;
  const [startText, endText] = [rememberLast(isoTime), rememberLast(isoTime)];
  return (alert) => {
    const labels = outgoingLabels(alert.labels, options);
    if (labels === undefined) return undefined;
    return {
      labels: labels.toRecord(),
      annotations: alert.annotations,
      startsAt: startText(alert.firedAtMs ?? alert.activeAtMs),
      endsAt: endText(alert.resolvedAtMs ?? alert.validUntilMs ?? alert.activeAtMs),
      generatorURL,
      ...(alert.state === 'firing' && { isFiring: true }),
      ...(alert.mayBeOlder && { mayBeOlder: true }),
      ...(alert.isUnreplicated && { isUnreplicated: true }),
    };
  };
}
