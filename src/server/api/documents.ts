/** What the routes of stored documents share, such as those of rule groups. */
import { isUtf8 } from 'node:buffer';
import type { FastifyRequest } from 'fastify';
import { Document, visit } from 'yaml';
import { CodedError, InputBudget } from '../../lib/base/index.ts';
import { checkYaml, decodeFileText } from '../../lib/config/index.ts';
import { type RuleAuthor, teamOf } from '../../lib/model/index.ts';
import { auditNotes, permitOf } from './access.ts';
import { statusOfError } from './errors.ts';
import { statusOf } from './refusals.ts';

const ownStatuses: Readonly<Record<string, number>> = { forbidden: 403, precondition_failed: 412 };

export const authorOf = (request: FastifyRequest): RuleAuthor => permitOf(request).author ?? {};

export const documentStatus = (error: unknown): number =>
  error instanceof CodedError ? (ownStatuses[error.code] ?? statusOfError(error)) : statusOf(error);

/** Names the changed document in the audit log. Empty fields are left out. */
export function noteChange(request: FastifyRequest, fields: object, action?: string): void {
  const { tenant, owners } = authorOf(request);
  const parts = Object.entries({ tenant, team: teamOf(owners), ...fields }).filter(([, value]) => value);
  auditNotes.set(request, {
    subject: parts.map((part) => part.join('=')).join(' '),
    ...(action && { action }),
  });
}

/**
 * Refuses invalid UTF-8, because an alert with replacement characters in a label would not match its route.
 */
export function bodyText(request: FastifyRequest): string {
  const bytes = (request.body ?? new Uint8Array()) as Uint8Array;
  const text = decodeFileText(bytes);
  const at = text.indexOf('\ufffd');
  if (at < 0 || isUtf8(bytes)) return text;
  throw new CodedError(
    'bad_data',
    `line ${text.slice(0, at).split('\n').length}: invalid UTF-8; save it as UTF-8`,
  );
}

/** As `bodyText`. Throws InputLimitError if parsing it would take too much memory. */
export function yamlBodyText(request: FastifyRequest): string {
  const text = bodyText(request);
  checkYaml(text, new InputBudget('the document'));
  return text;
}

/** The version that the document must have: empty for `If-None-Match: *`, and undefined without a condition. */
export function expectedVersion({ headers, method }: FastifyRequest): string | undefined {
  const [match, noneMatch] = [headers['if-match'], headers['if-none-match']];
  if (match === undefined && noneMatch === undefined) return undefined;
  if (match === undefined && noneMatch === '*' && method === 'POST') return '';
  // A proxy that compresses responses marks their tags as weak.
  const [, version] = /^(?:W\/)?"([^"]+)"$/.exec(match ?? '') ?? [];
  if (version !== undefined && noneMatch === undefined) return version;
  throw new CodedError(
    'bad_data',
    'send either If-Match with the one ETag that you read, or If-None-Match: * to create',
  );
}

/** Go reads YAML 1.1, in which more words need quotes. */
export function toYaml(value: unknown): string {
  const document = new Document(value, { version: '1.1', aliasDuplicateObjects: false });
  visit(document, {
    Scalar(_, node) {
      // Parsers disagree about leading whitespace in block scalars.
      if (/[^ -~]/.test(String(node.value))) node.type = 'QUOTE_DOUBLE';
    },
  });
  const text = document.toString({ lineWidth: 0, blockQuote: false, doubleQuotedAsJSON: true });
  // YAML forbids these characters, or takes them for line breaks.
  return text.replace(
    /[\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]/g,
    (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
