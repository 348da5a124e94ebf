/** Names a silence in the audit log, where its entries outlast it. */
import type { FastifyRequest } from 'fastify';
import { quoteGo } from '../../../lib/model/index.ts';
import { auditNotes } from '../access.ts';

interface Silence {
  readonly matchers?: readonly Readonly<Record<string, unknown>>[];
}

/**
 * `silence` is in the shape of the API, or undefined if it is unknown. Prefer the stored one to the posted one, since it
 * also has its tenant's matcher. `id` is empty for a new one.
 */
export function noteSilence(request: FastifyRequest, id: unknown, silence: unknown): void {
  const matchers = (silence as Silence | undefined)?.matchers?.map(({ name, value, isRegex, isEqual }) => {
    const operator = isEqual === false ? (isRegex ? '!~' : '!=') : isRegex ? '=~' : '=';
    return `${name}${operator}${quoteGo(String(value))}`;
  });
  auditNotes.set(request, {
    subject: [id, matchers && `{${matchers.join(', ')}}`].filter(Boolean).join(' '),
  });
}
