/** Prometheus' response envelope, put around bytes that a worker made without parsing them. */
import type { FastifyReply, FastifyRequest } from 'fastify';
import { wellFormedJson } from '../../lib/base/index.ts';
import type { Reply } from './backend.ts';
import { sendParts } from './compression.ts';
import { errorBody, statusOfError } from './errors.ts';
import { goJson } from './go_json.ts';

const encoder = new TextEncoder();
const head = encoder.encode('{"status":"success","data":');

/** `{"status":"success","data":...}` with warnings and infos where there are any. */
export async function sendResponse(reply: FastifyReply, { data, warnings, infos }: Reply): Promise<void> {
  // Prometheus omits the envelope when there is no data.
  if (data.length === 0) {
    await reply.code(204).send();
    return;
  }
  const notes: string[] = [];
  if (warnings.length > 0) notes.push(`,"warnings":${goJson(limitAnnotations(warnings, 'warning'))}`);
  if (infos.length > 0) notes.push(`,"infos":${goJson(limitAnnotations(infos, 'info'))}`);
  const tail = encoder.encode(`${notes.join('')}}`);
  await sendParts(reply.header('content-type', 'application/json'), [head, data, tail]);
}

const annotationsShownMax = 10;

/** Ten PromQL annotations and a count of the rest, as in Prometheus. Others, such as `incomplete answer:`, all stay. */
function limitAnnotations(texts: readonly string[], kind: 'warning' | 'info'): string[] {
  let count = 0;
  const shown = texts.filter((text) => !text.startsWith('PromQL ') || ++count <= annotationsShownMax);
  const omitted = texts.length - shown.length;
  return omitted === 0 ? shown : [...shown, `${omitted} more ${kind} annotations omitted`];
}

/** For data that the control thread has at hand. */
export async function sendData(reply: FastifyReply, data: unknown): Promise<FastifyReply> {
  return sendText(reply, goJson({ status: 'success', data }));
}

export async function sendError(reply: FastifyReply, error: unknown): Promise<void> {
  await sendText(reply.code(statusOfError(error)), goJson(errorBody(error)));
}

/** Compressed as the client accepts. */
export function sendText(
  reply: FastifyReply,
  text: string,
  contentType = 'application/json',
): Promise<FastifyReply> {
  return sendParts(reply.header('content-type', contentType), [encoder.encode(text)]);
}

/** Uncompressed, for short messages. As bytes, because fastify names a charset for text, and Prometheus names none for JSON. */
export function sendJson(reply: FastifyReply, body: string): FastifyReply {
  return reply.header('content-type', 'application/json').send(Buffer.from(wellFormedJson(body)));
}

/** Aborted when the client disconnects before the response. */
export function clientSignal(request: FastifyRequest, reply: FastifyReply): AbortSignal {
  const abort = new AbortController();
  reply.raw.on('close', () => {
    if (!reply.raw.writableEnded) abort.abort(new Error(`the client of ${request.method} disconnected`));
  });
  return abort.signal;
}
