/** Mimir's Alertmanager configuration API, and what the Routing page needs beside it. Errors are plain text. */
import type { FastifyInstance, FastifyPluginAsync, FastifyReply, FastifyRequest } from 'fastify';
import { CodedError, errorText } from '../../../lib/base/index.ts';
import { ConfigError, decode, decodeYaml } from '../../../lib/config/index.ts';
import type { RuleAuthor } from '../../../lib/model/index.ts';
import { auditNotes, needs } from '../access.ts';
import { authorOf, documentStatus, expectedVersion, noteChange, toYaml, yamlBodyText } from '../documents.ts';
import { ApiError } from '../errors.ts';
import { Params } from '../params.ts';
import { plainError, statusOf } from '../refusals.ts';
import { sendData, sendText } from '../respond.ts';

/** A configuration is parsed on the control thread. */
const bodyBytesMax = 64 * 1024;
/** Mimir's path, at which GET lists alerts in Prometheus. */
const sharedPath = '/api/v1/alerts';
const ownPath = `/mimir${sharedPath}`;

type Caller = RuleAuthor & { readonly team?: string | undefined };

interface Files {
  readonly config: string;
  readonly templates: Readonly<Record<string, string>>;
}

interface TeamsBackend {
  list(author: RuleAuthor): Promise<readonly object[]>;
  get(caller: Caller): Promise<(Files & { readonly version: string }) | undefined>;
  /** Resolves with the team's ID, as does `delete`. */
  save(caller: Caller, files: Files, expected?: string): Promise<string>;
  delete(caller: Caller, expected?: string): Promise<string>;
  test(
    caller: Caller,
    files: Files,
    receiver: string,
  ): Promise<readonly { readonly error: string | undefined }[]>;
}

export interface TeamOptions {
  /** Throws while the node starts. */
  readonly backend: () => TeamsBackend;
  readonly isEnabled: boolean;
  readonly allowedHosts: readonly string[];
  readonly continues: boolean;
}

const body = decode.object<Files>({
  config: decode.field('alertmanager_config', decode.string),
  templates: decode.field('template_files', decode.map(decode.string)),
});

function filesOf(request: FastifyRequest): Files {
  try {
    const files = decodeYaml(yamlBodyText(request), body, { file: 'body' }, body.initial()).value;
    if (Object.values(files.templates).reduce((sum, { length }) => sum + length, 0) > bodyBytesMax)
      throw new Error('its aliases make the templates too large');
    return files;
  } catch (cause) {
    const form =
      'the body must have the text of an alertmanager.yml in alertmanager_config, and may have template_files';
    throw new CodedError('bad_data', `${form}\n${errorText(cause)}`, { cause });
  }
}

/** Access control has applied a team's name to the author already. An ID has a colon. */
function callerOf(request: FastifyRequest): Caller {
  const team = Params.of(request).text('team');
  return { ...authorOf(request), team: team?.includes(':') ? team : undefined };
}

/** A hook for Prometheus' routes. mimirtool reads its configuration where they list alerts. */
export async function redirectMimirtool(request: FastifyRequest, reply: FastifyReply): Promise<unknown> {
  const isMeant =
    request.headers['user-agent']?.startsWith('mimirtool/') && request.routeOptions.url?.endsWith(sharedPath);
  return isMeant ? reply.redirect(`../..${ownPath}`, 307) : undefined;
}

export const teamRoutes: FastifyPluginAsync<TeamOptions> = async (app, options) => {
  // Clients send YAML with any content type, or with none.
  app.removeAllContentTypeParsers();
  app.addContentTypeParser('*', { parseAs: 'buffer', bodyLimit: bodyBytesMax }, (_request, bytes, done) =>
    done(null, bytes),
  );
  app.setErrorHandler((error, _request, reply) =>
    statusOf(error) === 413
      ? plainError(reply, 400, `the configuration and its templates are larger than ${bodyBytesMax} bytes`)
      : plainError(reply, error instanceof ConfigError ? 400 : documentStatus(error), errorText(error)),
  );
  app.addHook('onRequest', async () => {
    if (!options.isEnabled)
      throw new CodedError(
        'forbidden',
        'teams cannot store Alertmanager configurations; start the nodes with --alertmanager.teams.enable',
      );
  });
  registerReads(app, options);
  registerChanges(app, options);
};

function registerReads(app: FastifyInstance, { backend, allowedHosts, continues }: TeamOptions): void {
  app.get(ownPath, needs.editor(), async (request, reply) => {
    const found = await backend().get(callerOf(request));
    // Mimir's clients look for this text.
    if (found === undefined) throw new ApiError('not_found', 'alertmanager storage object not found');
    const document = { template_files: found.templates, alertmanager_config: found.config };
    reply.header('etag', `"${found.version}"`);
    if (request.headers.accept === 'application/json') return sendText(reply, JSON.stringify(document));
    return sendText(reply, toYaml(document), 'application/yaml');
  });
  app.get(`${sharedPath}/teams`, needs.editor(), async (request, reply) =>
    sendData(reply, { teams: await backend().list(authorOf(request)), allowedHosts, continues }),
  );
}

function registerChanges(app: FastifyInstance, { backend }: TeamOptions): void {
  for (const path of [sharedPath, ownPath]) {
    app.post(path, needs.editor('save_alertmanager_config'), async (request, reply) => {
      const team = await backend().save(callerOf(request), filesOf(request), expectedVersion(request));
      noteChange(request, { team });
      return sendData(reply.code(201), { team });
    });
    app.delete(path, needs.editor('delete_alertmanager_config'), async (request, reply) => {
      const team = await backend().delete(callerOf(request), expectedVersion(request));
      noteChange(request, { team });
      return sendData(reply, { team });
    });
  }
  app.post(`${sharedPath}/test`, needs.editor('test_receiver'), async (request, reply) => {
    const receiver = Params.of(request).text('receiver') ?? '';
    const results = await backend().test(callerOf(request), filesOf(request), receiver);
    auditNotes.set(request, {
      subject: `receiver=${receiver}`,
      hasFailed: results.some(({ error }) => error),
    });
    return sendData(reply, results);
  });
}
