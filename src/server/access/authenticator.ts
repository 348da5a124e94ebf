/** Finds out who sent a request. An identity is looked up in the present access file each time, so a reload applies at once. */

import type { TLSSocket } from 'node:tls';
import type { FastifyRequest } from 'fastify';
import { type Clock, CodedError } from '../../lib/base/index.ts';
import { alternativeNames, credentialsOf, type WebSettings } from '../web/index.ts';
import { type Access, anonymousName, type UserEntry } from './access_file.ts';
import { readCookie, sessionCookie } from './cookies.ts';
import { Denial } from './denial.ts';
import type { Identity } from './identity.ts';
import { OidcDiscovery } from './oidc_discovery.ts';
import type { User } from './permits.ts';
import type { Sessions } from './sessions.ts';
import { grantsOf } from './teams.ts';
import { sha256 } from './tokens.ts';

export interface Caller extends User {
  /** `bearer` is the only credential that a browser does not add by itself. */
  readonly credential: 'bearer' | 'basic' | 'cookie' | 'certificate' | 'none';
}

const jwt = /^[\w-]+\.[\w-]+\.[\w-]+$/;

export class Authenticator {
  readonly #web: WebSettings;
  readonly #sessions: Sessions;
  readonly #usersByToken = new WeakMap<Access, ReadonlyMap<string, UserEntry>>();
  readonly oidc: OidcDiscovery;

  constructor(web: WebSettings, sessions: Sessions, clock: Clock) {
    this.oidc = new OidcDiscovery(clock);
    this.#web = web;
    this.#sessions = sessions;
  }

  get hasPasswords(): boolean {
    return Object.keys(this.#web.current().users).length > 0;
  }

  /** Rejects with Denial for a wrong credential, which never falls back to the anonymous role. */
  async caller(access: Access, request: FastifyRequest): Promise<Caller> {
    const { authorization } = request.headers;
    if (authorization !== undefined) {
      const token = /^bearer +(\S+)$/i.exec(authorization)?.[1];
      const given = token === undefined ? credentialsOf(authorization) : { user: '', password: token };
      const identity = given && (await this.identify(access, given.user, given.password));
      const user = identity && this.userOf(access, identity);
      if (user === undefined) throw new Denial(401, 'the token or password is wrong');
      return { ...user, credential: token === undefined ? 'basic' : 'bearer' };
    }
    const cookie = readCookie(request, sessionCookie);
    const session = cookie === undefined ? undefined : await this.#sessions.find(cookie);
    const loggedIn = session && this.userOf(access, session);
    if (loggedIn !== undefined) return { ...loggedIn, credential: 'cookie' };
    const certified = this.userOf(access, { via: 'certificate', names: this.#certifiedNames(request) });
    if (certified !== undefined) return { ...certified, credential: 'certificate' };
    return { name: anonymousName, grants: anonymousGrants(access), credential: 'none' };
  }

  /** A token works with any name. Undefined if the secret is wrong. Rejects with Denial if it cannot be checked now. */
  async identify(access: Access, name: string, secret: string): Promise<Identity | undefined> {
    const asToken = { via: 'token', sha256: sha256(secret) } as const;
    if (this.userOf(access, asToken) !== undefined) return asToken;
    if (name === '') {
      const { oidc, oidcSecret } = access;
      return oidc && jwt.test(secret)
        ? (await this.oidc.provider(oidc, oidcSecret)).verify(oidc, secret)
        : undefined;
    }
    if (!this.hasPasswords) return undefined;
    const hash = this.#passwordHash(name);
    const isRight = await this.#web.passwords.isRight(name, hash, secret).catch((cause: unknown) => {
      throw cause instanceof CodedError ? new Denial(503, cause.message, { cause }) : cause;
    });
    return isRight ? { via: 'password', name, hashDigest: sha256(hash ?? '') } : undefined;
  }

  /** Undefined if the identity is no longer valid. A user that the file does not list has the anonymous role. */
  userOf(access: Access, identity: Identity): User | undefined {
    const named = (name: string): UserEntry | undefined =>
      access.users.find((entry) => entry.name === name && entry.tokenSha256 === '');
    const user = (entry: UserEntry | undefined): User | undefined =>
      entry && { name: entry.name, grants: grantsOf(access, entry) };
    switch (identity.via) {
      case 'token':
        return user(this.#tokens(access).get(identity.sha256));
      case 'certificate':
        return user(identity.names.map(named).find((entry) => entry !== undefined));
      case 'password':
        if (sha256(this.#passwordHash(identity.name) ?? '') !== identity.hashDigest) return undefined;
        return user(named(identity.name)) ?? { name: identity.name, grants: anonymousGrants(access) };
      case 'oidc': {
        if (access.oidc?.issuer !== identity.issuer) return undefined;
        const groups = access.oidc.groups.filter(({ name }) => identity.groups.includes(name));
        const { name, noGroupReason } = identity;
        return groups.length > 0
          ? { name, grants: groups.flatMap((group) => grantsOf(access, group)) }
          : { name, grants: anonymousGrants(access), noGroupReason };
      }
    }
  }

  #tokens(access: Access): ReadonlyMap<string, UserEntry> {
    const tokens =
      this.#usersByToken.get(access) ?? new Map(access.users.map((entry) => [entry.tokenSha256, entry]));
    this.#usersByToken.set(access, tokens);
    return tokens;
  }

  #passwordHash(name: string): string | undefined {
    const { users } = this.#web.current();
    return Object.hasOwn(users, name) ? users[name] : undefined;
  }

  /** The common name and the alternative names of a certificate that the web configuration's client CA signed. */
  #certifiedNames(request: FastifyRequest): string[] {
    const socket = request.raw.socket as TLSSocket;
    if (this.#web.current().tls?.clientAuth.includes('Verify') !== true || !socket.authorized) return [];
    const certificate = socket.getPeerCertificate();
    return [...[certificate.subject?.CN ?? []].flat(), ...alternativeNames(certificate)];
  }
}

const anonymousGrants = ({ anonymous = 'none' }: Access): User['grants'] =>
  anonymous === 'none' ? [] : [{ role: anonymous }];
