/** A notification as templates see it: Alertmanager's Data, Alerts and KV with their methods. */
import {
  listArg,
  type MethodTable,
  stringArg,
  stringList,
  TemplateList,
  TemplateMap,
  TemplateStruct,
  TemplateTime,
  type TemplateValue,
  zeroTimeMs,
} from '../../../lib/template/index.ts';
import type { NotifiedAlert } from '../notification_log.ts';
import type { NotificationPayload } from '../payload.ts';

const pairOf = (item: TemplateValue, field: 'Name' | 'Value'): string =>
  String((item as TemplateStruct).fields.get(field));

const pairsMethods: MethodTable<TemplateList> = {
  Names: [0, ({ items }) => stringList(items.map((pair) => pairOf(pair, 'Name')))],
  Values: [0, ({ items }) => stringList(items.map((pair) => pairOf(pair, 'Value')))],
  String: [
    0,
    ({ items }) => items.map((pair) => `${pairOf(pair, 'Name')}=${pairOf(pair, 'Value')}`).join(', '),
  ],
};

/** `alertname` first, then by name. */
function namesOf(set: TemplateMap): string[] {
  const others = set.sortedKeys().filter((name) => name !== 'alertname');
  return set.entries.has('alertname') ? ['alertname', ...others] : others;
}

const keyValueMethods: MethodTable<TemplateMap> = {
  SortedPairs: [
    0,
    (set) =>
      new TemplateList(
        namesOf(set).map((name) => new TemplateStruct('template.Pair', { Name: name, Value: set.get(name) })),
        { typeName: 'template.Pairs', methods: pairsMethods },
      ),
  ],
  Names: [0, (set) => stringList(namesOf(set))],
  Values: [0, (set) => stringList(namesOf(set).map((name) => String(set.get(name))))],
  String: [
    0,
    (set) =>
      namesOf(set)
        .map((name) => `${name}=${set.get(name)}`)
        .join(', '),
  ],
  Remove: [
    1,
    ({ entries }, args) => {
      const items = args[0] === null ? [] : listArg(args, 0).items;
      const removed = new Set(items.map((_, i) => stringArg(items, i)));
      return keyValues([...entries].filter(([name]) => !removed.has(name)));
    },
  ],
};

const keyValueType = { missing: '', typeName: 'template.KV', methods: keyValueMethods };

/** A set of labels or annotations. */
function keyValues(pairs: Iterable<readonly [string, TemplateValue]>): TemplateMap {
  return new TemplateMap(new Map(pairs), keyValueType);
}

function alertStruct(alert: NotifiedAlert): TemplateStruct {
  return new TemplateStruct(
    'template.Alert',
    {
      Status: alert.endsAtMs === undefined ? 'firing' : 'resolved',
      Labels: keyValues(Object.entries(alert.labels)),
      Annotations: keyValues(Object.entries(alert.annotations)),
      StartsAt: TemplateTime.ofMs(alert.startsAtMs),
      EndsAt: TemplateTime.ofMs(alert.endsAtMs ?? zeroTimeMs),
      GeneratorURL: alert.generatorUrl,
      Fingerprint: alert.fingerprint,
    },
    {
      jsonNames: {
        Status: 'status',
        Labels: 'labels',
        Annotations: 'annotations',
        StartsAt: 'startsAt',
        EndsAt: 'endsAt',
        GeneratorURL: 'generatorURL',
        Fingerprint: 'fingerprint',
      },
    },
  );
}

const withStatus = ({ items }: TemplateList, status: string): TemplateList =>
  new TemplateList(
    items.filter((alert) => (alert as TemplateStruct).fields.get('Status') === status),
    {
      typeName: '[]template.Alert',
      methods: alertsMethods,
    },
  );

const alertsMethods: MethodTable<TemplateList> = {
  Firing: [0, (alerts) => withStatus(alerts, 'firing')],
  Resolved: [0, (alerts) => withStatus(alerts, 'resolved')],
};

/** `.` of notification templates. */
export function templateData(payload: NotificationPayload, alerts: readonly NotifiedAlert[]): TemplateStruct {
  return new TemplateStruct(
    '*template.Data',
    {
      Receiver: payload.receiver,
      Status: payload.status,
      Alerts: new TemplateList(alerts.map(alertStruct), {
        typeName: 'template.Alerts',
        methods: alertsMethods,
      }),
      NotificationReason: payload.notification_reason,
      GroupLabels: keyValues(Object.entries(payload.groupLabels)),
      CommonLabels: keyValues(Object.entries(payload.commonLabels)),
      CommonAnnotations: keyValues(Object.entries(payload.commonAnnotations)),
      RouteLabels: keyValues(Object.entries(payload.routeLabels ?? {})),
      ExternalURL: payload.externalURL,
    },
    {
      jsonNames: {
        Receiver: 'receiver',
        Status: 'status',
        Alerts: 'alerts',
        NotificationReason: 'notification_reason',
        GroupLabels: 'groupLabels',
        CommonLabels: 'commonLabels',
        CommonAnnotations: 'commonAnnotations',
        RouteLabels: 'routeLabels',
        ExternalURL: 'externalURL',
      },
    },
  );
}
