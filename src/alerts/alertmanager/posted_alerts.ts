/** Reports of alerts as they are posted (`POST /api/v2/alerts`): validated, with times filled in. */
import { rememberLast } from '../../lib/base/index.ts';
import { isValidLabelName, Labels, parseDateTime } from '../../lib/model/index.ts';
import type { StoredAlert } from './alert.ts';
import { BadAlertError } from './errors.ts';
import { fingerprint } from './fingerprint.ts';
import type { AlertmanagerMetrics } from './metrics.ts';

/** Most alerts in one request. */
const alertsPerPostMax = 50_000;

export interface PostedAlertsOutcome {
  readonly alerts: readonly StoredAlert[];
  /** One message per rejected alert. The other alerts are accepted. */
  readonly errors: readonly string[];
}

export function textRecord(value: unknown, what: string): [string, string][] {
  if (value === undefined || value === null) return [];
  if (typeof value !== 'object' || Array.isArray(value)) throw new BadAlertError(`${what} must be an object`);
  return Object.entries(value).map(([name, text]) => {
    if (typeof text !== 'string')
      throw new BadAlertError(`${what}: value of ${JSON.stringify(name)} must be a string`);
    // A rule's template can cut a surrogate pair. The API shows U+FFFD, so that is what a silence will name.
    return [name, text.toWellFormed()];
  });
}

function withValidNames(pairs: [string, string][]): [string, string][] {
  for (const [name] of pairs) {
    if (!isValidLabelName(name))
      throw new BadAlertError(`invalid label set: invalid name ${JSON.stringify(name)}`);
  }
  return pairs;
}

/** undefined for an absent time and for Go's zero time. */
export function parseTime(value: unknown, what: string): number | undefined {
  if (value === undefined || value === null || value === '') return undefined;
  const timeMs = typeof value === 'string' ? parseDateTime(value) : undefined;
  if (timeMs === undefined) throw new BadAlertError(`${what} must be an RFC 3339 time`);
  return new Date(timeMs).getUTCFullYear() <= 1 ? undefined : timeMs;
}

/** The alerts of a storm share their times. */
const parseStart = rememberLast((value: unknown) => parseTime(value, 'startsAt'));
const parseEnd = rememberLast((value: unknown) => parseTime(value, 'endsAt'));

function parseAlert(
  value: unknown,
  nowMs: number,
  resolveTimeoutMs: number,
  isFromRule: boolean,
): StoredAlert {
  if (typeof value !== 'object' || value === null) throw new BadAlertError('an alert must be an object');
  const posted = value as Readonly<Record<string, unknown>>;
  const labels = Labels.fromPairs(
    withValidNames(textRecord(posted['labels'], 'labels').filter(([, text]) => text !== '')),
  );
  if (labels.size === 0) throw new BadAlertError('at least one label pair required');
  let givenEndMs = parseEnd(posted['endsAt']);
  // Nodes follow a step of the clock at different moments, so a rule's node may be far behind this one.
  if (posted['isFiring'] === true && givenEndMs !== undefined && givenEndMs <= nowMs) givenEndMs = undefined;
  const startsAtMs = parseStart(posted['startsAt']) ?? givenEndMs ?? nowMs;
  const endsAtMs = givenEndMs ?? nowMs + resolveTimeoutMs;
  if (endsAtMs < startsAtMs) throw new BadAlertError('start time must be before end time');
  const generatorUrl = posted['generatorURL'];
  return {
    fingerprint: fingerprint(labels),
    labels,
    annotations: Object.fromEntries(withValidNames(textRecord(posted['annotations'], 'annotations'))),
    startsAtMs,
    endsAtMs,
    updatedAtMs: nowMs,
    timeout: givenEndMs === undefined,
    generatorUrl: typeof generatorUrl === 'string' ? generatorUrl : '',
    ...(posted['mayBeOlder'] === true && { mayBeOlder: true }),
    // Rules resend their alerts to a new leader. A client's alert would be lost with the old one.
    ...(isFromRule && posted['isUnreplicated'] === true && { isUnreplicated: true }),
  };
}

/** Throws BadAlertError when the body is not a list. Invalid alerts are reported in `errors`. */
export function parsePostedAlerts(
  body: unknown,
  nowMs: number,
  resolveTimeoutMs: number,
  { metrics, isFromRule = false }: { metrics?: AlertmanagerMetrics; isFromRule?: boolean } = {},
): PostedAlertsOutcome {
  if (!Array.isArray(body)) throw new BadAlertError('the body must be a list of alerts');
  if (body.length > alertsPerPostMax)
    throw new BadAlertError(`more than ${alertsPerPostMax} alerts in one request`);
  const alerts: StoredAlert[] = [];
  const errors: string[] = [];
  for (const value of body) {
    try {
      alerts.push(parseAlert(value, nowMs, resolveTimeoutMs, isFromRule));
    } catch (error) {
      if (!(error instanceof BadAlertError)) throw error;
      errors.push(error.message);
    }
  }
  metrics?.invalid.inc(errors.length);
  return { alerts, errors };
}
