/** Replaces `@grafana/i18n` in the bundle (see vite.config.ts): the UI is in English only. */
export const t = (_id: string, text: string, values: Record<string, unknown> = {}) =>
  text.replace(/\{\{(\w+)\}\}/g, (_, name) => String(values[name]));
