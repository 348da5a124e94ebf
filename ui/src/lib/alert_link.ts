/** The URL of one firing of an alert. The templates in linked_messages.ts build it too. */
import type { Labels } from '../api/types.ts';

/** `at` is any second of the firing, as Unix time. Without it, the link means the latest firing. */
export function alertLink(labels: Labels, at?: number): string {
  const params = new URLSearchParams(at === undefined ? {} : { at: String(at) });
  for (const name of Object.keys(labels).sort()) params.set(`l.${name}`, labels[name] ?? '');
  return `/alert?${params}`;
}

export function readAlertLink(params: URLSearchParams): { labels: Labels; at?: number } {
  const pairs = [...params].flatMap(([name, value]) => (/^l\../.test(name) ? [[name.slice(2), value]] : []));
  const at = params.get('at') ?? '';
  return { labels: Object.fromEntries(pairs), at: /^\d{1,10}$/.test(at) ? Number(at) : undefined };
}

export const secondOf = (time: string | number) => Math.floor(new Date(time).getTime() / 1000);
