/** Prepares outgoing alerts: adds missing external labels, applies `alert_relabel_configs`, converts to API form. */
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

/** Link to the expression in this server's own page. */
function generatorUrl(externalUrl: string, expr: string): string {
  const query = new URLSearchParams([['g0.expr', expr]]).toString();
  return `${externalUrl.replace(/\/$/, '')}/graph?${query}&g0.tab=1`;
}

/** Undefined if relabeling drops the alert. */
export function outgoingLabels(labels: Labels, options: OutgoingOptions): Labels | undefined {
  const builder = new LabelsBuilder(labels);
  for (const [name, value] of options.externalLabels) if (builder.get(name) === '') builder.set(name, value);
  return options.relabel(builder.labels());
}

export function postedAlert(alert: Alert, expr: string, options: OutgoingOptions): PostedAlert | undefined {
  const labels = outgoingLabels(alert.labels, options);
  if (labels === undefined) return undefined;
  return {
    labels: labels.toRecord(),
    annotations: alert.annotations,
    startsAt: isoTime(alert.firedAtMs ?? alert.activeAtMs),
    endsAt: isoTime(alert.resolvedAtMs ?? alert.validUntilMs ?? alert.activeAtMs),
    generatorURL: generatorUrl(options.externalUrl, expr),
    ...(alert.state === 'firing' && { isFiring: true }),
    ...(alert.mayBeOlder && { mayBeOlder: true }),
  };
}
