/** The operations of the Alertmanager configuration API: finds the caller's team, and validates, stores and tests. */
import { stringify } from 'yaml';
import {
  type AlertmanagerConfig,
  parseTeamConfig,
  sendTestNotification,
  type TeamFiles,
  withUrlPlaceholders,
} from '../../alerts/alertmanager/index.ts';
import { clusterTeamId, type StoredTeam } from '../../alerts/state/index.ts';
import { type Clock, CodedError, type Logger } from '../../lib/base/index.ts';
import type { AllowedHosts } from '../../lib/http/index.ts';
import { Labels, type RuleAuthor, scopeText, teamOf } from '../../lib/model/index.ts';
import {
  consumerOf,
  type DocumentStore,
  freeId,
  type Owners,
  type Ownership,
  ownerIdOf,
  restoredOwnership,
} from '../../storage/documents/index.ts';
import type { TeamRouting } from './team_routing.ts';

const testDeadlineMs = 15_000;

interface Deps {
  readonly store: DocumentStore<StoredTeam>;
  readonly owners: Owners;
  readonly routing: TeamRouting;
  readonly teamHosts: AllowedHosts;
  readonly isShadow: boolean;
  readonly externalUrl: string;
  readonly clock: Clock;
  readonly log: Logger;
}

/** `team` is an ID, which an author with exactly one team of their own may leave out. */
type Caller = RuleAuthor & { readonly team?: string | undefined };

interface Choice {
  readonly id: string;
  /** What a save would store. */
  readonly ownership: Ownership;
  readonly stored: StoredTeam | undefined;
  readonly isOwn: boolean;
}

export class TeamEditor {
  readonly #deps: Deps;
  /** The consumers with a test under way. */
  readonly #testing = new Set<string | undefined>();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** The teams that the author may edit, their own first. */
  async list(
    author: RuleAuthor,
  ): Promise<{ id: string; team?: string; selectors: string; isStored: boolean }[]> {
    return (await this.#choices(author)).map(({ id, ownership, stored }) => ({
      id,
      ...(teamOf(ownership.owners) && { team: String(teamOf(ownership.owners)) }),
      selectors: scopeText(this.#deps.routing.scopeOf(ownership)),
      isStored: stored !== undefined,
    }));
  }

  async get(caller: Caller): Promise<(TeamFiles & { version: string }) | undefined> {
    const { stored } = await this.#choose(caller);
    if (stored === undefined) return undefined;
    const config = stringify(withUrlPlaceholders(stored.config, stored.secrets), {
      version: '1.1',
      lineWidth: 0,
    });
    return { config, templates: stored.templates, version: this.#deps.store.versionOf(stored) };
  }

  /** Resolves with the team's ID. Rejects with ConfigError, CodedError or ProposalError. */
  async save(caller: Caller, files: TeamFiles, expected?: string): Promise<string> {
    this.#requireFile();
    const team = await this.#parse(caller, files);
    await this.#deps.store.put(team, expected);
    return team.id;
  }

  /** Resolves with the team's ID, whether or not it had a configuration. */
  async delete(caller: Caller, expected?: string): Promise<string> {
    const { id, stored } = await this.#choose(caller);
    if (stored !== undefined) await this.#deps.store.remove([stored], expected);
    return id;
  }

  /** Sends a test notification through a receiver of `files`, which are not stored. */
  async test(
    caller: Caller,
    files: TeamFiles,
    name: string,
  ): Promise<{ name: string; error: string | undefined }[]> {
    const { routing, clock, isShadow } = this.#deps;
    if (isShadow)
      throw new CodedError('bad_data', 'this node runs with --shadow, so it sends no notifications');
    const team = await this.#parse(caller, files);
    const receiver = routing.additionOf(team).receivers.find((one) => one.name === `${team.id}/${name}`);
    if (receiver === undefined)
      throw new CodedError('bad_data', `the configuration has no receiver "${name}"`);
    if (this.#testing.has(consumerOf(team)))
      throw new CodedError(
        'unavailable',
        'another test of this team is under way; try again when it has ended',
      );
    this.#testing.add(consumerOf(team));
    const deadline = new AbortController();
    const timer = clock.after(testDeadlineMs, () =>
      deadline.abort(new Error(`no response within ${testDeadlineMs / 1000} s`)),
    );
    try {
      const results = sendTestNotification(this.#requireFile(), receiver, {
        ...this.#deps,
        labels: Labels.fromRecord({ alertname: 'TorchringTest' }),
        annotations: {
          summary: 'Test notification from Torchring',
          description: `Sent by ${team.id}. No action is needed.`,
        },
        resolved: false,
        signal: deadline.signal,
      });
      return (await Promise.all(results)).map((result) => ({ name: result.name, error: result.error }));
    } finally {
      timer.cancel();
      this.#testing.delete(consumerOf(team));
    }
  }

  /** For a backup. */
  all(): StoredTeam[] {
    return this.#deps.store.all();
  }

  /** Adds a configuration of a backup, unless the team has one. */
  async restore(item: object): Promise<'added' | 'present'> {
    const given = item as StoredTeam;
    const ownership = restoredOwnership(given);
    if ((ownerIdOf(ownership) === '') !== (given.id === clusterTeamId) || !/^\w+:[^/]*$/.test(given.id))
      throw new CodedError('bad_data', 'its team is invalid');
    const files = { config: JSON.stringify(given.config), templates: given.templates };
    return this.#deps.store.restore({
      id: given.id,
      ...ownership,
      ...parseTeamConfig(files, given, undefined),
    });
  }

  #requireFile(): AlertmanagerConfig {
    const { config } = this.#deps.routing;
    if (config !== undefined) return config;
    throw new CodedError(
      'bad_data',
      'the built-in Alertmanager is off; start the nodes with --alertmanager.config.file',
    );
  }

  async #parse(caller: Caller, files: TeamFiles): Promise<StoredTeam> {
    const { id, ownership, stored } = await this.#choose(caller);
    return { id, ...ownership, ...parseTeamConfig(files, stored, this.#deps.teamHosts) };
  }

  async #choose({ team, ...author }: Caller): Promise<Choice> {
    const choices = await this.#choices(author);
    const [chosen, second] = choices.filter(({ id, isOwn }) => (team === undefined ? isOwn : id === team));
    if (chosen !== undefined && second === undefined) return chosen;
    const ids = choices.map(({ id }) => id).join(', ') || 'none';
    if (team !== undefined)
      throw new CodedError('forbidden', `${team} is not among the teams that you can edit: ${ids}`);
    const reason = chosen
      ? 'you belong to several teams'
      : 'a configuration belongs to a tenant (X-Scope-OrgID) or to an editor with selectors';
    throw new CodedError(
      'bad_data',
      `${reason}; --team or the parameter "team" chooses among those that you can edit: ${ids}`,
    );
  }

  async #choices(author: RuleAuthor): Promise<Choice[]> {
    const { store, owners } = this.#deps;
    await store.catchUp();
    const { tenant } = author;
    const identities =
      author.owners?.map((owner) => ({ tenant, owners: [owner] })) ?? (tenant ? [{ tenant }] : []);
    const choices = new Map(
      identities.flatMap((one) => this.#ownChoice(one)).map((choice) => [choice.id, choice]),
    );
    const isUnrestricted =
      tenant === undefined && author.readable === undefined && author.owners === undefined;
    for (const stored of store.all()) {
      if (choices.has(stored.id) || !(isUnrestricted || owners.isOpenTo(author, stored))) continue;
      const ownership = { tenant: stored.tenant, tenantLabel: stored.tenantLabel, owners: owners.of(stored) };
      choices.set(stored.id, { id: stored.id, ownership, stored, isOwn: false });
    }
    if (!isUnrestricted) return [...choices.values()];
    const teams = owners.listedIn(undefined).filter(({ kind }) => kind === 'team');
    const others = [
      { id: clusterTeamId, ownership: {}, stored: undefined },
      ...teams.flatMap((team) => this.#ownChoice({ owners: [team] })),
    ];
    // They must be named, so that a forgotten --tenant or --team does not send all alerts to one team.
    return [
      ...choices.values(),
      ...others.filter(({ id }) => !choices.has(id)).map((one) => ({ ...one, isOwn: false })),
    ];
  }

  /** Editors with equal selectors, such as a team's login and its CI token, share a configuration: two would page twice. */
  #ownChoice(identity: Ownership): Choice[] {
    const { store, owners } = this.#deps;
    const [owner] = identity.owners ?? [];
    const wanted = ownerIdOf(identity);
    const open = store.all().filter((other) => owners.isOpenTo(identity, other));
    const own = open.filter((other) => (owner ? owners.belongsTo(owner, other) : other.owners === undefined));
    const isNamed = (other: StoredTeam): boolean => ownerIdOf(other) === wanted;
    const stored = own.find(isNamed) ?? own[0] ?? open.find((other) => isNamed(other) || other.id === wanted);
    const id = stored?.id ?? freeId(wanted, (one) => store.get(one) !== undefined);
    const ownership = owners.afterSave(identity, stored);
    return ownership ? [{ id, ownership, stored, isOwn: true }] : [];
  }
}
