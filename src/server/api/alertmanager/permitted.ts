/** The Alertmanager API as one caller may use it: alerts and silences outside their scope do not exist for them. */
import { CodedError } from '../../../lib/base/index.ts';
import {
  AnchoredRegex,
  isWithinScope,
  Labels,
  Matcher,
  MatchType,
  type SeriesScope,
  scopeTest,
  scopeText,
} from '../../../lib/model/index.ts';
import type { Permit } from '../access.ts';
import type { AlertmanagerBackend, AlertsQuery } from '../backend.ts';
import { ApiError } from '../errors.ts';

export type PermittedAlertmanager = Omit<
  AlertmanagerBackend,
  'receivers' | 'receiversWithin' | 'reload' | 'catchUp'
>;

interface Alert {
  readonly labels: Readonly<Record<string, string>>;
  readonly fingerprint?: string;
  readonly status?: unknown;
}

interface Attempt {
  readonly receiver?: string;
  readonly error?: string;
  readonly message?: string;
}

interface WithDeliveries extends Alert {
  readonly deliveries: readonly Attempt[];
}

/** An alert group, or a record of the notification history. */
interface WithAlerts extends Attempt {
  readonly alerts: readonly Alert[];
  readonly routeLabels?: unknown;
}

interface Silence {
  readonly id?: unknown;
  readonly matchers: readonly Readonly<Record<string, unknown>>[];
}

const everyAlert: AlertsQuery = {
  active: true,
  silenced: true,
  inhibited: true,
  unprocessed: true,
  muted: true,
  filter: [],
  receiverMatchers: [],
};

const forbidden = (message: string): ApiError => new ApiError('bad_data', message, { status: 403 });

/** `expected` is the version that an edited silence must have. */
export function withPermit(
  backend: AlertmanagerBackend,
  permit: Permit,
  expected?: string,
): PermittedAlertmanager {
  const { scope, user, consumer } = permit;
  const postSilence = (silence: unknown): ReturnType<AlertmanagerBackend['postSilence']> =>
    backend.postSilence(
      user === undefined ? silence : { ...(silence as object), createdBy: user },
      consumer,
      expected,
    );
  const all: PermittedAlertmanager = {
    status: () => backend.status(),
    alerts: (query) => backend.alerts(query),
    alertGroups: (query) => backend.alertGroups(query),
    alertDelivery: (query) => backend.alertDelivery(query),
    notifications: (query) => backend.notifications(query),
    postAlerts: (alerts) => backend.postAlerts(admitAlerts(alerts as Alert[], permit), consumer),
    postCanaryAlerts: (alerts) => backend.postCanaryAlerts(admitAlerts(alerts as Alert[], permit), consumer),
    silences: (filter) => backend.silences(filter),
    silence: (id) => backend.silence(id),
    postSilence,
    expireSilence: (id) => backend.expireSilence(id),
  };
  if (scope === undefined) return all;
  const status = async (): Promise<unknown> => withoutSetup((await all.status()) as { cluster: object });
  return {
    ...all,
    status,
    ...scopedAlerts(all, scope, backend),
    ...scopedSilences(all, scope, permit.tenantMatcher),
  };
}

/** Keeps every field that the API's schema requires. */
function withoutSetup(status: { cluster: object }): object {
  // Grafana fails on a configuration without a route, and starts a team's own from this one.
  const original = 'route:\n  receiver: default\nreceivers:\n- name: default\n';
  return { ...status, cluster: { ...status.cluster, peers: [] }, config: { original } };
}

/** A silence that is already limited to the tenants stays as it is, so that an edit keeps its ID. */
function withTenant(silence: Silence, tenant: Permit['tenantMatcher']): Silence {
  const matchers = silence.matchers.flatMap(compiled);
  if (tenant === undefined || isWithinScope(matchers, [[tenant]])) return silence;
  // One that names another tenant is left to be refused, since it would silence nothing.
  if (matchers.some(({ name, type }) => name === tenant.name && type === MatchType.Equal)) return silence;
  // With the tenant's matcher, this mistake would pass validation and could silence all of the tenant's alerts.
  const matchesEmpty = (one: (typeof matchers)[number]): boolean =>
    (one.type === MatchType.Equal || one.type === MatchType.Regexp) && one.matches('');
  if (matchers.filter(matchesEmpty).length === silence.matchers.length)
    throw new ApiError('bad_data', 'at least one matcher must not match the empty string', { status: 400 });
  const { name, value, type } = tenant;
  return {
    ...silence,
    matchers: [...silence.matchers, { name, value, isRegex: type === MatchType.Regexp, isEqual: true }],
  };
}

function admitAlerts(
  alerts: readonly Alert[],
  { scope, tenant, extraLabels = [] }: Permit,
): readonly Alert[] {
  const set = { ...Object.fromEntries(extraLabels), ...(tenant && { [tenant.label]: tenant.value }) };
  const admitted =
    Object.keys(set).length === 0
      ? alerts
      : alerts.map((alert) => ({ ...alert, labels: { ...alert.labels, ...set } }));
  if (scope === undefined) return admitted;
  const isInScope = scopeTest(scope);
  const outside = admitted.findIndex(({ labels }) => !isInScope(Labels.fromRecord(labels)));
  if (outside >= 0) throw forbidden(`alert ${outside} is outside your selectors ${scopeText(scope)}`);
  return admitted;
}

function scopedAlerts(
  all: PermittedAlertmanager,
  scope: SeriesScope,
  backend: AlertmanagerBackend,
): Partial<PermittedAlertmanager> {
  let ownReceivers: ReadonlySet<string | undefined> | undefined;
  const shown = <T extends Attempt>(attempt: T): T => {
    if (attempt.error === undefined) return attempt;
    ownReceivers ??= backend.receiversWithin(scope);
    return ownReceivers.has(attempt.receiver) ? attempt : withoutError(attempt);
  };
  const isInScope = scopeTest(scope);
  const visible = <T extends Alert>(alerts: unknown): T[] =>
    (alerts as T[]).filter(({ labels }) => isInScope(Labels.fromRecord(labels)));
  const withVisible = (groups: unknown): WithAlerts[] =>
    (groups as WithAlerts[])
      .map((group) => ({ ...group, alerts: visible(group.alerts) }))
      .filter(({ alerts }) => alerts.length > 0);
  // A fingerprint can be computed from guessed labels, so a search for another's alert must find nothing.
  const isOwn = async (fingerprint: string, records: readonly WithAlerts[]): Promise<boolean> => {
    const isIt = (alert: Alert): boolean => alert.fingerprint === fingerprint;
    return (
      records.some(({ alerts }) => alerts.some(isIt)) || visible(await all.alerts(everyAlert)).some(isIt)
    );
  };
  return {
    alerts: async (query) => visible(await all.alerts(query)),
    // Route labels are templates over all alerts of the group.
    alertGroups: async (query) =>
      withVisible(await all.alertGroups(query)).map((group) => ({ ...group, routeLabels: {} })),
    alertDelivery: async (query) =>
      visible<WithDeliveries>(await all.alertDelivery(query)).map((alert) => ({
        ...alert,
        deliveries: alert.deliveries.map(shown),
      })),
    async notifications(query) {
      const records = withVisible(await all.notifications({ ...query, limit: Number.POSITIVE_INFINITY }));
      if (query.fingerprint !== undefined && !(await isOwn(query.fingerprint, records))) return [];
      return records.slice(0, query.limit).map((record) => {
        const firing = record.alerts.filter(({ status }) => status === 'firing').length;
        const status = firing > 0 ? 'firing' : 'resolved';
        return { ...shown(record), status, firing, resolved: record.alerts.length - firing };
      });
    },
  };
}

/** A receiver's or template's error may quote any alert of the group. */
function withoutError<T extends Attempt>(attempt: T): T {
  const { error, message } = attempt;
  if (error === undefined) return attempt;
  const hidden = 'the reason is shown only to users who may read all series';
  const shown = message?.endsWith(error) ? message.slice(0, message.length - error.length) + hidden : hidden;
  return { ...attempt, error: hidden, ...(message !== undefined && { message: shown }) };
}

function scopedSilences(
  all: PermittedAlertmanager,
  scope: SeriesScope,
  tenant: Permit['tenantMatcher'],
): Partial<PermittedAlertmanager> {
  const isOwn = (silence: unknown): boolean =>
    isWithinScope((silence as Silence).matchers.flatMap(compiled), scope);
  const silence = async (id: string): Promise<unknown> => {
    const found = await all.silence(id);
    if (!isOwn(found)) throw new CodedError('silence_not_found', `silence ${id} not found`);
    return found;
  };
  return {
    silence,
    silences: async (filter) => ((await all.silences(filter)) as Silence[]).filter(isOwn),
    async postSilence(given) {
      // The silence has not been validated yet, so only the memory of its patterns is limited here.
      const posted = AnchoredRegex.withBudget(Infinity, () => {
        const whole = withTenant(given as Silence, tenant);
        return isOwn(whole) ? whole : undefined;
      });
      if (posted === undefined)
        throw forbidden(
          `the silence must include the matchers of one of your selectors: ${scopeText(scope)}`,
        );
      const { id } = posted;
      if ((id ?? '') !== '') await silence(String(id));
      return all.postSilence(posted);
    },
    async expireSilence(id) {
      await silence(id);
      await all.expireSilence(id);
    },
  };
}

/** The silences whose matchers all hold for an alert with these labels. */
export const silencesMatching = (silences: unknown, labels: Labels): unknown =>
  (silences as Silence[]).filter(({ matchers }) =>
    matchers.every((one) => compiled(one).some((matcher) => matcher.matches(labels.get(matcher.name)))),
  );

/** A malformed matcher proves nothing. */
function compiled({ name, value, isRegex, isEqual }: Silence['matchers'][number]): Matcher[] {
  if (typeof name !== 'string' || typeof value !== 'string' || typeof isRegex !== 'boolean') return [];
  if (typeof (isEqual ?? true) !== 'boolean') return [];
  const [equal, unequal] = isRegex
    ? [MatchType.Regexp, MatchType.NotRegexp]
    : [MatchType.Equal, MatchType.NotEqual];
  try {
    return [Matcher.create(isEqual === false ? unequal : equal, name, value)];
  } catch {
    return [];
  }
}
