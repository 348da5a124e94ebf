import { createContext, useContext } from 'react';

export type Role = 'viewer' | 'responder' | 'editor' | 'writer' | 'admin';

export interface Session {
  /** False on a node without an access file. */
  enabled: boolean;
  user: string | null;
  credential?: string;
  roles: Role[];
  /** The selectors and tenants that limit what the user sees; empty if nothing does. */
  restrictions: string[];
  /** The named teams that the user may edit for. */
  teams?: string[];
  teamSelectors?: Record<string, string>;
  /** The policy has a tenant label. */
  hasTenants?: boolean;
  /** Nobody can log in, and only a signed command may change the cluster. */
  isClusterLocked?: boolean;
  hasPasswords?: boolean;
  hasOidc?: boolean;
}

export const openSession: Session = {
  enabled: false,
  user: null,
  roles: ['viewer', 'responder', 'editor', 'writer', 'admin'],
  restrictions: [],
};

export const SessionContext = createContext(openSession);
export const useSession = () => useContext(SessionContext);

/** A role, or `unrestricted` for what cannot be filtered by a user's selectors. */
export type Need = Role | 'unrestricted';

export function allows({ roles, restrictions }: Session, need: Need | undefined): boolean {
  if (need === undefined) return true;
  return need === 'unrestricted' ? restrictions.length === 0 : roles.includes(need);
}

export const useMay = (need: Need) => allows(useSession(), need);

/** The verb of a button that opens an editor. A user who may not save can only preview a rule and copy its YAML. */
export const useRuleVerb = (verb: string) => (useMay('editor') ? verb : 'Preview');
