/** The file of `--web.access.file`: who the users are, and what each may do. */
import { dirname } from 'node:path';
import { errorText } from '../../lib/base/index.ts';
import {
  ConfigError,
  decode,
  decodeYaml,
  type Fields,
  findPlace,
  type Report,
} from '../../lib/config/index.ts';
import { type SeriesScope, tenantProblem } from '../../lib/model/index.ts';
import { selectorField } from '../../storage/policy/index.ts';
import { type Role, roles } from '../api/index.ts';
import { sha256 } from './tokens.ts';

const { bool, checked, field, filePath, list, object, oneOf, optional, string } = decode;

export const anonymousName = 'anonymous';
const emptyList = 'the list is empty; remove the field to allow everything';

/** A role, over all series or over some. */
export interface Grant {
  /** The name of the entry in the access file. Absent for the anonymous role. */
  readonly name?: string;
  readonly role: Role | undefined;
  readonly selectors?: SeriesScope | undefined;
  readonly tenants?: readonly string[] | undefined;
  /** False for a client that reads no warnings. */
  readonly partialResponse?: boolean | undefined;
  /** The team that the selectors and tenants come from. */
  readonly team?: string;
}

export interface TeamEntry extends Pick<Grant, 'selectors' | 'tenants'> {
  readonly name: string;
  readonly mayWriteTo: readonly string[];
}

/** A user or an OIDC group. Its rights are those of `grantsOf`. */
export interface Entry extends Omit<Grant, 'team'> {
  readonly name: string;
  readonly teams?: readonly string[] | undefined;
}

export interface UserEntry extends Entry {
  /** Empty for a user whose name the web configuration proves. */
  readonly tokenSha256: string;
}

export interface OidcSettings {
  readonly issuer: string;
  readonly clientId: string;
  readonly clientSecretFile: string;
  /** Undefined: the usual ones, as far as the provider advertises them. */
  readonly scopes: readonly string[] | undefined;
  readonly groupsClaim: string;
  readonly groups: readonly Entry[];
}

export interface AccessFile {
  readonly anonymous: Role | 'none' | undefined;
  readonly teams: readonly TeamEntry[];
  readonly users: readonly UserEntry[];
  readonly oidc: OidcSettings | undefined;
}

export interface Access extends AccessFile {
  /** Empty for a public client. */
  readonly oidcSecret: string;
}

const scopeFields: Fields<Pick<Grant, 'selectors' | 'tenants'>> = {
  // A field without a value is read as an empty list, which must not be mistaken for no restriction.
  selectors: field<Grant['selectors']>(
    'selectors',
    list(selectorField, { nullItem: 'a selector is missing' }),
    undefined,
  ),
  tenants: field<Grant['tenants']>(
    'tenants',
    list(checked(string, tenantProblem), { nullItem: 'a tenant is missing' }),
    undefined,
  ),
};

const teamNames = list(string, { nullItem: 'a team is missing' });

const grantFields: Fields<Entry> = {
  name: field('name', string),
  role: field('role', oneOf(roles)),
  ...scopeFields,
  teams: field<Entry['teams']>('teams', teamNames, undefined),
  partialResponse: field('partial_response', optional(bool)),
};

function checkScope({ selectors, tenants }: Entry | TeamEntry, report: Report): void {
  if (selectors?.length === 0) report(emptyList, 'selectors');
  if (tenants?.length === 0) report(emptyList, 'tenants');
}

function checkGrant(entry: Entry, report: Report): void {
  const { name, role, selectors, tenants, teams } = entry;
  if (name === '') report('name is required');
  if (role === undefined) report(`role is required: one of ${roles.join(', ')}`);
  checkScope(entry, report);
  if (teams?.length === 0) report('the list is empty; name a team, or remove the entry', 'teams');
  if (teams && (selectors ?? tenants))
    report('an entry with teams gets its selectors and tenants from them; remove its own', 'teams');
  if (role === 'admin' && (selectors ?? tenants ?? teams) !== undefined)
    report(`an admin cannot be restricted by ${teams ? 'teams' : 'selectors or tenants'}`, 'role');
}

const team = object<TeamEntry>(
  { name: field('name', string), ...scopeFields, mayWriteTo: field('may_write_to', teamNames) },
  (entry, report) => {
    // The name is part of IDs, and is sent in a header.
    if (!/^[a-z\d][\w.-]{0,62}$/i.test(entry.name))
      report(
        'a team name has 1 to 63 of A-Z, a-z, 0-9, ".", "_" and "-", and starts with a letter or digit',
        'name',
      );
    if ((entry.selectors ?? entry.tenants) === undefined) report('a team needs selectors, tenants or both');
    checkScope(entry, report);
  },
);

const tokenSha256 = decode.fromText('', (text) => {
  // The value is not quoted, since it may be a token that was pasted by mistake.
  if (!/^[0-9a-f]{64}$/i.test(text))
    throw new Error('expected 64 hexadecimal digits, as `torchring access token` prints');
  if (text.toLowerCase() === sha256('')) throw new Error('this is the hash of an empty token');
  return text.toLowerCase();
});

const user = object<UserEntry>(
  { ...grantFields, tokenSha256: field('token_sha256', tokenSha256) },
  (entry, report) => {
    checkGrant(entry, report);
    if (entry.name === anonymousName) report(`the name ${anonymousName} is reserved`, 'name');
  },
);

const scope = checked(string, (name) =>
  /^[!#-[\]-~]+$/.test(name) ? undefined : 'expected one scope, without spaces or quotes',
);

const oidc = object<OidcSettings>(
  {
    issuer: field('issuer', string),
    clientId: field('client_id', string),
    clientSecretFile: field('client_secret_file', filePath),
    scopes: field('scopes', optional(list(scope, { nullItem: 'a scope is missing' }))),
    groupsClaim: field('groups_claim', string, 'groups'),
    groups: field('groups', list(object(grantFields, checkGrant), { nullItem: 'a group is missing' })),
  },
  ({ issuer, clientId, groups }, report) => {
    const url = URL.parse(issuer);
    const isLoopback = /^(localhost|127(\.\d+){3}|\[::1\])$/.test(url?.hostname ?? '');
    if (url?.protocol !== 'https:' && !(url?.protocol === 'http:' && isLoopback))
      report('issuer must be an https URL, or an http URL of this machine', 'issuer');
    if (clientId === '') report('client_id is required');
    if (groups.length === 0) report('groups is required: only members of the listed groups may log in');
  },
);

const accessFile = object<AccessFile>({
  anonymous: field('anonymous', oneOf([...roles, 'none'] as const)),
  teams: field('teams', list(team, { nullItem: 'a team is missing' })),
  users: field('users', list(user, { nullItem: 'a user is missing' })),
  oidc: field('oidc', optional(oidc)),
});

/** Problems that involve several entries. */
function crossProblems({ anonymous, users, oidc: settings }: AccessFile): [string, string][] {
  const problems: [string, string][] = [];
  if (anonymous === undefined && users.length === 0 && settings === undefined)
    problems.push(['', 'the file admits nobody; set anonymous, users or oidc']);
  const tokens = users.map((entry) => entry.tokenSha256 || `name ${entry.name}`);
  for (const [at, token] of tokens.entries()) {
    const first = tokens.indexOf(token);
    if (first < at) problems.push([`users[${at}]`, `the same credential identifies users[${first}]`]);
  }
  return problems;
}

function teamProblems({ teams, users, oidc: settings }: AccessFile): [string, string][] {
  const names = teams.map(({ name }) => name);
  const unknown = (path: string, named: readonly string[] = []): [string, string][] =>
    named
      .filter((name) => !names.includes(name))
      .map((name) => [path, `the teams section has no team "${name}"`]);
  return [
    ...names.flatMap((name, at): [string, string][] =>
      names.indexOf(name) < at ? [[`teams[${at}].name`, `the team "${name}" is repeated`]] : [],
    ),
    ...teams.flatMap((entry, at) => unknown(`teams[${at}].may_write_to`, entry.mayWriteTo)),
    ...users.flatMap((entry, at) => unknown(`users[${at}].teams`, entry.teams)),
    ...(settings?.groups ?? []).flatMap((entry, at) => unknown(`oidc.groups[${at}].teams`, entry.teams)),
  ];
}

/** `users[2].role` as `['users', 2, 'role']`. */
const stepsOf = (path: string): (string | number)[] =>
  (path.match(/\w+/g) ?? []).map((step) => (/^\d+$/.test(step) ? Number(step) : step));

/** Rejects with ConfigError, or with the reader's error for the file itself. */
export async function loadAccess(file: string, readText: (path: string) => Promise<string>): Promise<Access> {
  const text = await readText(file);
  const { value } = decodeYaml(text, accessFile, { file, directory: dirname(file) });
  const problems = [...crossProblems(value), ...teamProblems(value)];
  let oidcSecret = '';
  try {
    if (value.oidc?.clientSecretFile) oidcSecret = (await readText(value.oidc.clientSecretFile)).trim();
  } catch (error) {
    problems.push(['oidc.client_secret_file', errorText(error)]);
  }
  if (problems.length === 0) return { ...value, oidcSecret };
  throw new ConfigError(
    file,
    problems.map(([path, message]) => ({ ...findPlace(text, stepsOf(path)), field: path, message })),
  );
}
