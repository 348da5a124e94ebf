/** What each route requires of its caller, and what the caller may then do. `src/server/access` enforces it. */
import type { FastifyRequest } from 'fastify';
import type { MatcherSpec, RuleAuthor, SeriesScope } from '../../lib/model/index.ts';
import { ApiError } from './errors.ts';

export const roles = ['viewer', 'responder', 'editor', 'writer', 'admin'] as const;
export type Role = (typeof roles)[number];

export interface RouteAccess {
  readonly role: Role | 'anyone';
  /** The route applies `Permit.scope` and `Permit.tenant`. Any other route is refused to a restricted caller. */
  readonly isScoped: boolean;
  /** The route acts on the stored documents of one tenant, and gets `Permit.author`. */
  readonly isForRules?: boolean;
  /** The route needs a credential even without an access file, and a signature counts as one. */
  readonly changesCluster?: boolean;
  /** A signature counts as an admin's credential, and replaces the route's flag. With `body`, the route checks that against the signed digest. */
  readonly takesSignature?: 'url' | 'body';
  /** The name of the change in the audit log. */
  readonly action?: string;
}

declare module 'fastify' {
  interface FastifyContextConfig {
    access?: RouteAccess;
  }
}

type RouteOptions = { readonly config: { readonly access: RouteAccess } };

const route = (access: RouteAccess): RouteOptions => ({ config: { access } });

/** Route options that declare its access. A route without them is served to admins only, and fails a test. */
export const needs: {
  readonly nothing: RouteOptions;
  /** Reads that are filtered by the caller's scope, or that reveal nothing about series. */
  readonly viewer: RouteOptions;
  /** Reads that cannot be filtered, such as the configuration. */
  readonly fullViewer: RouteOptions;
  readonly writer: RouteOptions;
  readonly responder: (action: string) => RouteOptions;
  readonly ruleViewer: RouteOptions;
  readonly editor: (action?: string) => RouteOptions;
  readonly admin: (action?: string) => RouteOptions;
  readonly clusterAdmin: (action: string) => RouteOptions;
  /** A route that commands use. It is closed to unsigned requests unless the node has the flag. */
  readonly command: (
    flag: { readonly name: string; readonly isSet: () => boolean },
    access: Pick<RouteAccess, 'action' | 'takesSignature'>,
  ) => RouteOptions & { readonly onRequest: (request: FastifyRequest) => Promise<void> };
} = {
  nothing: route({ role: 'anyone', isScoped: false }),
  viewer: route({ role: 'viewer', isScoped: true }),
  fullViewer: route({ role: 'viewer', isScoped: false }),
  writer: route({ role: 'writer', isScoped: true }),
  responder: (action) => route({ role: 'responder', isScoped: true, action }),
  ruleViewer: route({ role: 'viewer', isScoped: true, isForRules: true }),
  editor: (action) => route({ role: 'editor', isScoped: true, isForRules: true, ...(action && { action }) }),
  admin: (action) => route({ role: 'admin', isScoped: false, ...(action === undefined ? {} : { action }) }),
  clusterAdmin: (action) => route({ role: 'admin', isScoped: false, changesCluster: true, action }),
  command: (flag, access) => ({
    ...route({ role: 'admin', isScoped: false, takesSignature: 'url', ...access }),
    async onRequest(request) {
      if (flag.isSet() || permitOf(request).isSigned) return;
      const message = `this needs a credential: run the command on the node as its user or root, or with --cluster.secret-file. ${flag.name} on the node admits other clients`;
      throw new ApiError('unavailable', message, { status: 403 });
    },
  }),
};

/** Plain data, which is passed on to workers. */
export interface Permit {
  /** The authenticated user, if any. */
  readonly user?: string | undefined;
  /** Who asks, for query activity and usage: the user, the tenant or both. */
  readonly caller?: string | undefined;
  /** Whose share of the pools the request uses. A restricted user has one share, whichever tenants they name. */
  readonly consumer?: string | undefined;
  /** The series that the caller may read or write. Absent: all. */
  readonly scope?: SeriesScope | undefined;
  /** The request is signed with the cluster secret or the node's admin key. */
  readonly isSigned?: true;
  /** An incomplete result is an error, whatever the request asks for. */
  readonly refusesPartial?: true;
  /** For silences: matches the request's tenants. */
  readonly tenantMatcher?: MatcherSpec | undefined;
  readonly author?: RuleAuthor;
  /** For writes: the labels of `extra_label`, to set on every series. */
  readonly extraLabels?: readonly (readonly [name: string, value: string])[];
  /** For writes: the label to set on every series. */
  readonly tenant?: { readonly label: string; readonly value: string } | undefined;
}

const permits = new WeakMap<FastifyRequest, Permit>();
const unrestricted: Permit = {};

export const permitOf = (request: FastifyRequest): Permit => permits.get(request) ?? unrestricted;

export function grantPermit(request: FastifyRequest, permit: Permit): void {
  permits.set(request, permit);
}

/** Adds to a request's entry in the audit log. */
export interface AuditNote {
  /** Replaces the route's action. */
  readonly action?: string;
  readonly subject?: string;
  /** The change failed, although the response has a successful status. */
  readonly hasFailed?: boolean;
  /** One of many requests of the same job, which share an entry. */
  readonly isRepeated?: boolean;
}

export const auditNotes: WeakMap<FastifyRequest, AuditNote> = new WeakMap();
