/** Checks that posted bodies are JSON and match the API's schema. The backend validates the values. */
import type { FastifyRequest } from 'fastify';
import { errorText, InputLimitError } from '../../../lib/base/index.ts';
import { parseGoUrl } from '../../../lib/config/index.ts';
import { goJson } from '../go_json.ts';
import { type Fields, goFields, isFields, parseBody, readTexts } from './go_decoding.ts';
import { SchemaError } from './respond.ts';

/** Parses the body. Throws SchemaError, whose message calls the body `name`. */
function jsonBody(request: FastifyRequest, name: string): unknown {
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
    throw error instanceof InputLimitError ? error : unreadable(name, errorText(error));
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

/** The body of POST /alerts. Throws SchemaError. */
export function alertsBody(request: FastifyRequest): readonly unknown[] {
  const alerts = jsonBody(request, 'alerts') ?? [];
  if (!Array.isArray(alerts)) throw unreadable('alerts', 'it is not a list of alerts');
  return alerts.map((given, index) => {
    if (!isFields(given)) throw unreadable('alerts', `alert ${index} is not an object`);
    const alert = alertFields(given);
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

/** The body of POST /silences. Throws SchemaError. */
export function silenceBody(request: FastifyRequest): Fields {
  const given = jsonBody(request, 'silence') ?? {};
  if (!isFields(given)) throw unreadable('silence', 'it is not an object');
  return checkedSilence(goSilence(given));
}
