/**
 * A group key of a team has its route's number instead of the matchers. Routes keep their numbers from one version of
 * the configuration to the next, so that editing matchers sends no notification again.
 */
import type { Route } from '../config_types.ts';

interface ListedRoute {
  readonly route: Route;
  readonly field: string;
  readonly receiver: string;
  /** Its own and those of its parents. */
  readonly matchers: string;
}

/** Parents first. */
export function listRoutes(route: Route, field = 'route', parent?: ListedRoute): ListedRoute[] {
  const receiver = route.receiver || (parent?.receiver ?? '');
  const own = { route, field, receiver, matchers: (parent?.matchers ?? '') + JSON.stringify(route.matchers) };
  return [own, ...route.routes.flatMap((child, i) => listRoutes(child, `${field}.routes[${i}]`, own))];
}

/** In the order of `listRoutes`. Unchanged routes are paired first, and then the others by their receivers. */
export function numberRoutes(root: Route, oldRoot?: Route, oldNumbers: readonly number[] = []): number[] {
  const unpaired = new Map((oldRoot ? listRoutes(oldRoot) : []).map((old, i) => [old, oldNumbers[i]]));
  const take = (receiver: string, matchers?: string): number | undefined => {
    for (const [old, number] of unpaired) {
      if (old.receiver !== receiver || old.matchers !== (matchers ?? old.matchers)) continue;
      unpaired.delete(old);
      return number;
    }
    return undefined;
  };
  const routes = listRoutes(root);
  const unchanged = routes.map(({ receiver, matchers }) => take(receiver, matchers));
  let last = Math.max(0, ...oldNumbers);
  return routes.map(({ receiver }, i) => unchanged[i] ?? take(receiver) ?? ++last);
}
