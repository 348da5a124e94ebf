/** Checks that posted bodies are JSON and match the API's schema. The backend validates the values. */
import { isDeepStrictEqual } from 'node:util';
import type { FastifyRequest } from 'fastify';
import { errorText, systemClock } from '../../../lib/base/index.ts';
import { parseGoUrl } from '../../../lib/config/index.ts';
import { parseDateTime } from '../../../lib/model/index.ts';
import { goJson } from '../go_json.ts';
import { type Fields, goFields, isFields, parseBody, readTexts } from './go_decoding.ts';
import { SchemaError, statusFor } from './respond.ts';

/** Parses the body. Throws SchemaError, whose message calls the body `name`. */
function jsonBody(request: FastifyRequest, name: string): ReturnType<typeof parseBody> {
  const bytes = request.body instanceof Uint8Array ? request.body : new Uint8Array(0);
  if (bytes.length === 0) throw missing(name);
  const { 'content-type': contentType = 'application/octet-stream' } = request.headers;
  const media = contentType.split(';')[0]?.trim().toLowerCase() ?? '';
  if (media !== 'application/json') {
    const message = `unsupported media type ${goJson(media)}, only [application/json] are allowed`;
    throw new SchemaError(415, 415, message);
  }
  try {
    return parseBody(bytes);
  } catch (error) {
    throw unreadable(name, errorText(error));
  }
}

function missing(path: string): SchemaError {
  return new SchemaError(422, 602, `${path} in body is required`);
}

function unreadable(name: string, reason: string): SchemaError {
  return new SchemaError(400, 400, `parsing ${name} body from "" failed, because ${reason}`);
}

/** As Alertmanager has it: a valid URL that is absolute or starts at the root. */
function isRequestUri(text: string): boolean {
  try {
    return text === '*' || parseGoUrl(text.replace(/^\//, 'x://host/')).scheme !== '';
  } catch {
    return false;
  }
}

function checkAlert(alert: Fields, index: number): void {
  const { labels, annotations = {}, generatorURL = '' } = alert;
  if (labels === undefined || labels === null) throw missing(`${index}.labels`);
  if (!readTexts(labels)) throw unreadable('alerts', `labels of alert ${index} are not all strings`);
  if (annotations !== null && !readTexts(annotations)) {
    throw unreadable('alerts', `annotations of alert ${index} are not all strings`);
  }
  if (generatorURL === null || generatorURL === '') return;
  if (typeof generatorURL !== 'string')
    throw unreadable('alerts', `generatorURL of alert ${index} is not a string`);
  if (!isRequestUri(generatorURL)) {
    const message = `${index}.generatorURL in body must be of type uri: ${goJson(generatorURL)}`;
    throw new SchemaError(422, 601, message);
  }
}

const alertFields = goFields(['labels', 'annotations', 'startsAt', 'endsAt', 'generatorURL']);
const defaultResolveTimeoutMs = 5 * 60_000;

/** Whether the backend will take the alert. */
function isValidAlert(alert: Fields): boolean {
  try {
    checkAlert(alert, 0);
  } catch {
    return false;
  }
  const [startMs, endMs] = [alert['startsAt'], alert['endsAt']].map((time) =>
    time === undefined || time === null || time === '' ? 0 : parseDateTime(String(time)),
  );
  if (startMs === undefined || endMs === undefined) return false;
  const [labels, annotations] = [alert['labels'] as Fields, (alert['annotations'] ?? {}) as Fields];
  return (
    startMs <= (endMs > 0 ? endMs : systemClock.nowMs() + defaultResolveTimeoutMs) &&
    Object.values(labels).some(Boolean) &&
    !labels[''] &&
    annotations[''] === undefined
  );
}

/**
 * The body of POST /alerts. Throws SchemaError. Releases before 0.10.0 ignored keys such as `EndsAt`, so an alert that
 * is valid only without them is read without them.
 */
export function alertsBody(request: FastifyRequest): readonly unknown[] {
  const { forGo, plain } = jsonBody(request, 'alerts');
  if (forGo === null) return [];
  if (!Array.isArray(forGo)) throw unreadable('alerts', 'it is not a list of alerts');
  return forGo.map((given, index) => {
    if (!isFields(given)) throw unreadable('alerts', `alert ${index} is not an object`);
    const [alert, asWritten] = [alertFields(given), (plain as Fields[])[index] as Fields];
    if (alert !== asWritten && !isValidAlert(alert) && isValidAlert(asWritten)) return asWritten;
    checkAlert(alert, index);
    return alert;
  });
}

/** In the order in which Alertmanager validates them. */
const silenceFields = ['comment', 'createdBy', 'endsAt', 'matchers', 'startsAt'];
const matcherFields = ['isRegex', 'name', 'value'];

function checkMatchers(matchers: unknown): void {
  if (!Array.isArray(matchers)) throw unreadable('silence', 'matchers is not a list');
  if (matchers.length === 0) throw new SchemaError(422, 612, 'matchers in body should have at least 1 items');
  for (const [index, matcher] of matchers.entries()) {
    if (!isFields(matcher)) throw unreadable('silence', `matcher ${index} is not an object`);
    for (const field of matcherFields) {
      if ((matcher[field] ?? undefined) === undefined) throw missing(`matchers.${index}.${field}`);
    }
  }
}

function checkedSilence(silence: Fields): Fields {
  for (const field of silenceFields) {
    if ((silence[field] ?? undefined) === undefined) throw missing(field);
    if (field === 'matchers') checkMatchers(silence[field]);
    else if (typeof silence[field] !== 'string') throw unreadable('silence', `${field} is not a string`);
  }
  if (!readTexts(silence['annotations'] ?? {}))
    throw unreadable('silence', 'annotations are not all strings');
  return silence;
}

const goSilenceFields = goFields([...silenceFields, 'id', 'annotations']);
const goMatcherFields = goFields([...matcherFields, 'isEqual']);

function goSilence(given: Fields): Fields {
  const silence = goSilenceFields(given);
  const { matchers } = silence;
  if (!Array.isArray(matchers)) return silence;
  return { ...silence, matchers: matchers.map((one) => (isFields(one) ? goMatcherFields(one) : one)) };
}

/**
 * Passes the body of POST /silences to `post`. Rejects with SchemaError. Releases before 0.10.0 ignored keys such as `ID`,
 * so a silence that is refused with them is tried without them.
 */
export async function postSilenceBody<T>(
  request: FastifyRequest,
  post: (silence: Fields) => Promise<T>,
): Promise<T> {
  const { forGo, plain } = jsonBody(request, 'silence');
  const given = forGo ?? {};
  if (!isFields(given)) throw unreadable('silence', 'it is not an object');
  const attempt = async (silence: Fields): Promise<T> => post(checkedSilence(silence));
  const [silence, asWritten] = [goSilence(given), (plain ?? {}) as Fields];
  try {
    return await attempt(silence);
  } catch (error) {
    if (statusFor(error) >= 500 || isDeepStrictEqual(silence, asWritten)) throw error;
    return attempt(asWritten).catch((second) => Promise.reject(statusFor(second) >= 500 ? second : error));
  }
}
