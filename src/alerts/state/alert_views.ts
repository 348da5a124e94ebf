/** The API's views of a dispatcher's alerts. */

import { AnchoredRegex } from '../../lib/model/index.ts';
import {
  alertGroupsView,
  alertsView,
  compileMatchers,
  type Dispatcher,
  deliveryView,
  type MatcherConfig,
} from '../alertmanager/index.ts';

export type AlertsViewKind = 'alerts' | 'groups' | 'delivery';

/** Filters of an alerts view. Plain data, since it may come from another node. */
export interface AlertsViewQuery {
  readonly active: boolean;
  readonly silenced: boolean;
  readonly inhibited: boolean;
  readonly muted: boolean;
  readonly unprocessed: boolean;
  readonly filter: readonly MatcherConfig[];
  /** A pattern for the whole name of a receiver; empty: any. */
  readonly receiver: string;
  /** The view of groups ignores it. */
  readonly fingerprint?: string;
}

const views = { alerts: alertsView, groups: alertGroupsView, delivery: deliveryView };

export async function viewOf(
  dispatcher: Dispatcher,
  { what, query }: { readonly what: AlertsViewKind; readonly query: AlertsViewQuery },
  nowMs: number,
  externalUrl: string,
): Promise<unknown> {
  const { receiver, filter, ...states } = query;
  const pattern = receiver === '' ? undefined : AnchoredRegex.compile(receiver);
  const wanted = {
    ...states,
    filter: compileMatchers(filter),
    ...(pattern === undefined ? {} : { receiver: (name: string) => pattern.test(name) }),
  };
  return views[what](dispatcher, wanted, nowMs, externalUrl);
}
