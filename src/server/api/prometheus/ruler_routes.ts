/** Mimir's ruler configuration API, as mimirtool, Alloy, Terraform and Grafana use it. Errors are plain text. */
import type { FastifyInstance, FastifyPluginAsync, FastifyReply, FastifyRequest } from 'fastify';
import { type Clock, CodedError, errorText, Pace } from '../../../lib/base/index.ts';
import { ConfigError } from '../../../lib/config/index.ts';
import { needs, permitOf } from '../access.ts';
import { authorOf, documentStatus, expectedVersion, noteChange, toYaml, yamlBodyText } from '../documents.ts';
import { ApiError } from '../errors.ts';
import { plainError, statusOf } from '../refusals.ts';
import { clientSignal, sendJson, sendText } from '../respond.ts';
import type { RulePath, RulesBackend } from '../rules_backend.ts';
import { GrafanaRules, type RunningRules } from './grafana_rules.ts';

/** A group is parsed on the control thread. */
const bodyBytesMax = 128 * 1024;
const problemsShownMax = 20;
/** Grafana looks for this text. */
const noGroup = 'group does not exist';

interface RulerOptions {
  /** Throws while the node starts. */
  readonly backend: () => RulesBackend;
  readonly running: RunningRules;
  readonly isEnabled: boolean;
  readonly clock: Clock;
}

const pathOf = (request: FastifyRequest): RulePath => request.params as RulePath;

function grafanaOf(
  request: FastifyRequest,
  reply: FastifyReply,
  { backend, running }: RulerOptions,
): GrafanaRules | undefined {
  if (request.headers['user-agent']?.startsWith('Grafana/') !== true) return undefined;
  return new GrafanaRules(backend, running, permitOf(request), clientSignal(request, reply));
}

export const rulerRoutes: FastifyPluginAsync<RulerOptions> = async (app, options) => {
  // Clients send YAML with any content type, or with none.
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('*', { parseAs: 'buffer', bodyLimit: bodyBytesMax }, (_request, body, done) =>
    done(null, body),
  );
  app.setErrorHandler((error, _request, reply) => sendFailure(reply, error));
  app.addHook('onRequest', async () => {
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
  return plainError(reply, documentStatus(error), errorText(error));
}

function registerReads(app: FastifyInstance, options: RulerOptions): void {
  const { backend, clock } = options;
  const wantsJson = (request: FastifyRequest): boolean => request.headers.accept === 'application/json';
  const sendYaml = (reply: FastifyReply, text: string): Promise<FastifyReply> =>
    sendText(reply, text, 'application/yaml');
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
      if (wantsJson(request)) return sendText(reply, JSON.stringify(Object.fromEntries(namespaces)));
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
      ? sendText(reply, JSON.stringify(found.document))
      : sendYaml(reply, toYaml(found.document));
  });
}

function registerChanges(app: FastifyInstance, options: RulerOptions): void {
  const { backend } = options;
  const accept = (reply: FastifyReply, warning?: string): FastifyReply =>
    sendJson(
      reply.code(202),
      JSON.stringify({
        status: 'success',
        data: null,
        errorType: '',
        error: '',
        warnings: warning && [warning],
      }),
    );
  app.post('/rules/:namespace', needs.editor('save_rule_group'), async (request, reply) => {
    const { namespace = '' } = pathOf(request);
    const text = yamlBodyText(request);
    const completed = await grafanaOf(request, reply, options)?.complete(namespace, text);
    const { group, deleted, saved, warning } = await backend().save(
      authorOf(request),
      namespace,
      completed ?? text,
      expectedVersion(request),
    );
    noteChange(
      request,
      { namespace, group, deleted: deleted.join(), saved: saved.join() },
      deleted.length > 0 && saved.length === 0 ? 'delete_rules' : undefined,
    );
    return accept(reply, warning);
  });
  for (const url of ['/rules/:namespace', '/rules/:namespace/:group']) {
    app.delete(url, needs.editor('delete_rule_groups'), async (request, reply) => {
      const path = pathOf(request);
      const expected = expectedVersion(request);
      if (expected !== undefined && path.group === undefined)
        throw new CodedError('bad_data', 'If-Match applies to a group, not to a namespace');
      await grafanaOf(request, reply, options)?.assertDeletable(path);
      const deleted = await backend().delete(authorOf(request), path, expected);
      if (deleted.length === 0)
        throw new ApiError(
          'not_found',
          path.group === undefined ? 'group namespace does not exist' : noGroup,
        );
      noteChange(request, { ...path, deleted: deleted.join() });
      return accept(reply);
    });
  }
}
