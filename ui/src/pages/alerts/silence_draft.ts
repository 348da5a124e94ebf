import type { Matcher, Silence } from '../../api/types.ts';
import { formatMatchers, parseFilter } from '../../lib/matchers.ts';
import { formatTime, parseDuration, parseTime } from '../../lib/time.ts';

/** The silence form's fields, as typed. */
export type Draft = Record<'matchers' | 'start' | 'end' | 'createdBy' | 'comment', string>;

export const emptyDraft: Draft = { matchers: '', start: '', end: '2h', createdBy: '', comment: '' };

export function draftOf(
  { matchers, startsAt, endsAt, createdBy, comment, status }: Silence,
  zone: string,
): Draft {
  const draft = { ...emptyDraft, matchers: formatMatchers(matchers), createdBy, comment };
  if (status.state === 'expired') return draft;
  return {
    ...draft,
    start: formatTime(Date.parse(startsAt), zone),
    end: formatTime(Date.parse(endsAt), zone),
  };
}

/** A typo is an error: skipping it would silence more than was meant. */
export function readMatchers(text: string): { matchers: Matcher[]; error?: string } {
  const { matchers, words } = parseFilter(text);
  if (words[0]) return { matchers, error: `Expected name="value" but found ${words[0].text}` };
  return { matchers, error: matchers.length === 0 ? 'Enter at least one matcher' : undefined };
}

/** The request body, or the errors by field. `edited` is the silence to replace. */
export function readDraft(draft: Draft, zone: string, nowMs: number, edited?: Silence) {
  const { createdBy, comment } = draft;
  const { matchers, error } = readMatchers(draft.matchers);
  // A changed start, even by the milliseconds that the form does not show, would give the silence a new id.
  const start = edited && draft.start === draftOf(edited, zone).start ? edited.startsAt : draft.start.trim();
  const startMs = start === '' ? nowMs : parseTime(start, zone);
  const fromMs = Math.max(startMs ?? nowMs, nowMs);
  const durationMs = parseDuration(draft.end);
  const endMs = durationMs ? fromMs + durationMs : parseTime(draft.end.trim(), zone);
  const errors: Partial<Draft> = {};
  if (error) errors.matchers = error;
  if (startMs === undefined) errors.start = 'Enter a valid date as YYYY-MM-DD hh:mm, or leave empty for now';
  if (endMs === undefined) errors.end = 'Enter a duration such as 2h, or a valid date as YYYY-MM-DD hh:mm';
  else if (endMs <= fromMs) errors.end = 'The end must be in the future and after the start';
  if (!createdBy.trim()) errors.createdBy = 'Enter your name';
  if (!comment.trim()) errors.comment = 'Enter the reason for this silence';
  if (startMs === undefined || endMs === undefined || Object.keys(errors).length > 0) return { errors };
  const [startsAt, endsAt] = [startMs, endMs].map((ms) => new Date(ms).toISOString());
  return { errors, body: { id: edited?.id, matchers, startsAt, endsAt, createdBy, comment } };
}
