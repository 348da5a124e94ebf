/** Mimir's ruler configuration API, as mimirtool, Alloy, Terraform and Grafana use it. Errors are plain text. */
import { isUtf8 } from 'node:buffer';
import type { FastifyInstance, FastifyPluginAsync, FastifyReply, FastifyRequest } from 'fastify';
import { Document, visit } from 'yaml';
import { type Clock, CodedError, errorText, Pace } from '../../../lib/base/index.ts';
import { ConfigError, decodeFileText } from '../../../lib/config/index.ts';
import type { RuleAuthor } from '../../../lib/model/index.ts';
import { auditNotes, needs, permitOf } from '../access.ts';
import { assertSameOrigin } from '../cross_origin.ts';
import { ApiError, statusOfError } from '../errors.ts';
import { plainError, statusOf } from '../refusals.ts';
import { clientSignal, sendJson } from '../respond.ts';
import type { RulePath, RulesBackend } from '../rules_backend.ts';
import { GrafanaRules, type RunningRules } from './grafana_rules.ts';

/** A group is parsed on the control thread. */
const bodyBytesMax = 128 * 1024;
const problemsShownMax = 20;
/** Grafana looks for this text. */
const noGroup = 'group does not exist';
const ownStatuses: Readonly<Record<string, number>> = { forbidden: 403, precondition_failed: 412 };

interface RulerOptions {
  /** Throws while the node starts. */
  readonly backend: () => RulesBackend;
  readonly running: RunningRules;
  readonly isEnabled: boolean;
  readonly clock: Clock;
}

const authorOf = (request: FastifyRequest): RuleAuthor => permitOf(request).author ?? {};
const pathOf = (request: FastifyRequest): RulePath => request.params as RulePath;

function grafanaOf(
  request: FastifyRequest,
  reply: FastifyReply,
  { backend, running }: RulerOptions,
): GrafanaRules | undefined {
  if (request.headers['user-agent']?.startsWith('Grafana/') !== true) return undefined;
  return new GrafanaRules(backend, running, permitOf(request), clientSignal(request, reply));
}

/**
 * Refuses invalid UTF-8, because an alert with replacement characters in a label would not match its route.
 */
function bodyText(request: FastifyRequest): string {
  const bytes = (request.body ?? new Uint8Array()) as Uint8Array;
  const text = decodeFileText(bytes);
  const at = text.indexOf('\ufffd');
  if (at < 0 || isUtf8(bytes)) return text;
  throw new CodedError(
    'bad_data',
    `line ${text.slice(0, at).split('\n').length}: invalid UTF-8; save the group as UTF-8`,
  );
}

/** The version that the group must have: empty for `If-None-Match: *`, and undefined without a condition. */
function expectedVersion({ headers, method }: FastifyRequest): string | undefined {
  const [match, noneMatch] = [headers['if-match'], headers['if-none-match']];
  if (match === undefined && noneMatch === undefined) return undefined;
  if (match === undefined && noneMatch === '*' && method === 'POST') return '';
  // A proxy that compresses responses marks their tags as weak.
  const [, version] = /^(?:W\/)?"([^"]+)"$/.exec(match ?? '') ?? [];
  if (version !== undefined && noneMatch === undefined) return version;
  throw new CodedError(
    'bad_data',
    'send either If-Match with the one ETag of the group, or If-None-Match: * to create a group',
  );
}

export const rulerRoutes: FastifyPluginAsync<RulerOptions> = async (app, options) => {
  // Clients send YAML with any content type, or with none.
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('*', { parseAs: 'buffer', bodyLimit: bodyBytesMax }, (_request, body, done) =>
    done(null, body),
  );
  app.setErrorHandler((error, _request, reply) => sendFailure(reply, error));
  app.addHook('onRequest', async (request) => {
    assertSameOrigin(request);
    // Not 404, which clients take for an empty list.
    if (!options.isEnabled)
      throw new CodedError(
        'forbidden',
        'the rules API is disabled; start the node with --web.enable-rules-api',
      );
  });
  registerReads(app, options);
  registerChanges(app, options);
};

function sendFailure(reply: FastifyReply, error: unknown): FastifyReply {
  if (error instanceof ConfigError) {
    const lines = error.problems
      .slice(0, problemsShownMax)
      .map(({ line, field, message }) => [`line ${line}`, field, message].filter(Boolean).join(': '));
    if (
      error.problems.some(
        ({ field, message }) => field === 'groups' || (field === '' && /\bgroups\b/.test(message)),
      )
    )
      lines.unshift(
        'the body must be one group, not a rule file; "torchring rules load" sends each group of a file',
      );
    return plainError(reply, 400, lines.join('\n'));
  }
  if (statusOf(error) === 413)
    return plainError(reply, 400, `the group is larger than ${bodyBytesMax} bytes; split it`);
  if (!(error instanceof CodedError)) return plainError(reply, statusOf(error), errorText(error));
  return plainError(reply, ownStatuses[error.code] ?? statusOfError(error), error.message);
}

/** Go reads YAML 1.1, in which more words need quotes. */
function toYaml(value: unknown): string {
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

function registerReads(app: FastifyInstance, options: RulerOptions): void {
  const { backend, clock } = options;
  const wantsJson = (request: FastifyRequest): boolean => request.headers.accept === 'application/json';
  const sendYaml = (reply: FastifyReply, text: string): FastifyReply =>
    reply.header('content-type', 'application/yaml').send(Buffer.from(text));
  const find = (request: FastifyRequest, reply: FastifyReply): ReturnType<RulesBackend['list']> =>
    grafanaOf(request, reply, options)?.list(pathOf(request)) ??
    backend().list(authorOf(request), pathOf(request));
  for (const url of ['/rules', '/rules/:namespace']) {
    app.get(url, needs.ruleViewer, async (request, reply) => {
      const pace = new Pace(clock, clientSignal(request, reply));
      const namespaces = Array.from(
        Map.groupBy(await find(request, reply), ({ namespace }) => namespace),
        ([name, groups]) => [name, groups.map(({ document }) => document)] as const,
      );
      if (wantsJson(request)) return sendJson(reply, JSON.stringify(Object.fromEntries(namespaces)));
      let text = '';
      for (const [name, documents] of namespaces) {
        text += `${toYaml(name).trimEnd()}:\n`;
        for (const document of documents) {
          text += toYaml([document]);
          await pace.pauseIfDue();
        }
      }
      return sendYaml(reply, text || '{}\n');
    });
  }
  app.get('/rules/:namespace/:group', needs.ruleViewer, async (request, reply) => {
    const [found] = await find(request, reply);
    if (found === undefined) throw new ApiError('not_found', noGroup);
    if (found.version !== undefined) reply.header('etag', `"${found.version}"`);
    return wantsJson(request)
      ? sendJson(reply, JSON.stringify(found.document))
      : sendYaml(reply, toYaml(found.document));
  });
}

function registerChanges(app: FastifyInstance, options: RulerOptions): void {
  const { backend } = options;
  const accept = (request: FastifyRequest, reply: FastifyReply, path: RulePath): FastifyReply => {
    const parts = Object.entries({ tenant: authorOf(request).tenant, ...path }).filter(([, value]) => value);
    auditNotes.set(request, { subject: parts.map((part) => part.join('=')).join(' ') });
    return sendJson(reply.code(202), '{"status":"success","data":null,"errorType":"","error":""}');
  };
  app.post('/rules/:namespace', needs.editor('save_rule_group'), async (request, reply) => {
    const { namespace = '' } = pathOf(request);
    const text = bodyText(request);
    const completed = await grafanaOf(request, reply, options)?.complete(namespace, text);
    const group = await backend().save(
      authorOf(request),
      namespace,
      completed ?? text,
      expectedVersion(request),
    );
    return accept(request, reply, { namespace, group });
  });
  for (const url of ['/rules/:namespace', '/rules/:namespace/:group']) {
    app.delete(url, needs.editor('delete_rule_groups'), async (request, reply) => {
      const path = pathOf(request);
      const expected = expectedVersion(request);
      if (expected !== undefined && path.group === undefined)
        throw new CodedError('bad_data', 'If-Match applies to a group, not to a namespace');
      await grafanaOf(request, reply, options)?.assertDeletable(path);
      if ((await backend().delete(authorOf(request), path, expected)) > 0)
        return accept(request, reply, path);
      throw new ApiError('not_found', path.group === undefined ? 'group namespace does not exist' : noGroup);
    });
  }
}
