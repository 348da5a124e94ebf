/** Expands a route's `labels` for one group. Their templates may refer to each other with `routeLabels`. */
import { errorText } from '../../../lib/base/index.ts';
import { notificationPayload, type PayloadInput } from '../payload.ts';
import { templateData } from './template_data.ts';
import type { TemplateExpander } from './templates.ts';

type Values = Readonly<Record<string, string>>;

interface Context {
  readonly templates: TemplateExpander;
  readonly externalUrl: string;
  readonly signal: AbortSignal;
  readonly onError?: (label: string, err: string) => void;
}

/** As in Alertmanager, a label whose template fails is left out, so that the notification is still sent. */
export async function expandRouteLabels(
  labels: Values,
  group: Omit<PayloadInput, 'reason'>,
  { templates, externalUrl, signal, onError }: Context,
): Promise<Values> {
  const sources = new Map(Object.entries(labels));
  const expanded = new Map([...sources].filter(([, source]) => !source.includes('{{')));
  if (expanded.size === sources.size) return labels;
  const payload = notificationPayload({ ...group, reason: 'unknown', routeLabels: labels }, externalUrl, 0);
  const data = templateData(payload, group.alerts);
  const expand = async (name: string, path: readonly string[]): Promise<string> => {
    const known = expanded.get(name);
    if (known !== undefined || !sources.has(name)) return known ?? '';
    if (path.includes(name)) throw new Error(`route label cycle detected: ${[...path, name].join(' -> ')}`);
    const others = (other: string): Promise<string> => expand(other, [...path, name]);
    const value = await templates.expand(sources.get(name) ?? '', 'text', data, signal, others);
    expanded.set(name, value);
    return value;
  };
  for (const name of sources.keys())
    await expand(name, []).catch((error: unknown) => onError?.(name, errorText(error)));
  return Object.fromEntries(expanded);
}
