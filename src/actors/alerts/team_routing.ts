/** Merges the stored configurations of teams into the node's Alertmanager configuration. */
import {
  type Addition,
  additionOf,
  type LoadedAlertmanagerConfig,
  withAdditions,
} from '../../alerts/alertmanager/index.ts';
import { confinementOf, selectorsOfOwners } from '../../alerts/rules/index.ts';
import { clusterTeamId, type StoredTeam } from '../../alerts/state/index.ts';
import { type Clock, errorText, type Problem, type Timer } from '../../lib/base/index.ts';
import type { SeriesScope } from '../../lib/model/index.ts';
import type { DocumentStore, Owners, Ownership } from '../../storage/documents/index.ts';

/** The leader routes every alert again at a change, so changes that follow another within this time are batched. */
const collectMs = 1_000;

interface Deps {
  readonly store: DocumentStore<StoredTeam>;
  readonly owners: Owners;
  readonly isExclusive: boolean;
  readonly clock: Clock;
  readonly onChange: (config: LoadedAlertmanagerConfig | undefined) => void;
}

export class TeamRouting {
  readonly #deps: Deps;
  #isConfigured = false;
  #file: LoadedAlertmanagerConfig | undefined;
  #merged: LoadedAlertmanagerConfig | undefined;
  #published: LoadedAlertmanagerConfig | undefined;
  /** What `#merged` was made from, besides the file. */
  #inputs: readonly unknown[] = [];
  /** Why a team was left out, by its ID. */
  readonly #errors = new Map<string, string>();
  #timer: Timer | undefined;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Call after the owners are configured. */
  configure(file: LoadedAlertmanagerConfig | undefined): void {
    this.#isConfigured = true;
    this.#file = file;
    this.#inputs = [];
    this.publish();
  }

  /** With every change that this node has applied. Undefined without a file. */
  get config(): LoadedAlertmanagerConfig | undefined {
    const teams = this.#deps.store.all();
    const inputs = [this.#deps.owners.tenantLabel, ...teams];
    if (inputs.length === this.#inputs.length && inputs.every((input, i) => input === this.#inputs[i]))
      return this.#merged;
    this.#inputs = inputs;
    this.#errors.clear();
    this.#merged = this.#file && this.#merge(this.#file, teams);
    return this.#merged;
  }

  /** Call when the stored configurations or the policy may have changed. */
  refresh(): void {
    if (this.#timer !== undefined || this.config === this.#published) return;
    this.publish();
    this.#timer = this.#deps.clock.after(collectMs, () => {
      this.#timer = undefined;
      this.refresh();
    });
  }

  publish(): void {
    const { config } = this;
    if (config === this.#published) return;
    this.#published = config;
    this.#deps.onChange(config);
  }

  stop(): void {
    this.#timer?.cancel();
  }

  /** The alerts that a team sees. */
  scopeOf(team: Ownership): SeriesScope {
    const { owners } = this.#deps;
    const tenantLabel = owners.tenantLabel ?? team.tenantLabel;
    return (
      confinementOf({ tenant: team.tenant, tenantLabel, selectors: selectorsOfOwners(owners.of(team)) })
        ?.reads ?? (team.tenant === undefined ? [[]] : [])
    );
  }

  additionOf(team: StoredTeam): Addition {
    // It would take every alert away from the file's routes.
    const isExclusive = this.#deps.isExclusive && team.id !== clusterTeamId;
    return additionOf(team, { id: team.id, scope: this.scopeOf(team), isExclusive });
  }

  problems(): Problem[] {
    if (!this.#isConfigured) return [];
    const [first, ...others] = this.#deps.store.all().flatMap((team) => {
      const error = this.#file ? this.#errors.get(team.id) : 'this node has no --alertmanager.config.file';
      if (error !== undefined) return `${team.id} is not in use: ${error}`;
      const problem = this.#deps.owners.orphanProblem(team);
      return problem === undefined ? [] : `${team.id} ${problem}`;
    });
    if (first === undefined) return [];
    const more = others.length > 0 ? ` (${others.length + 1} teams are affected)` : '';
    return [
      {
        code: 'team_routing',
        severity: 'warning',
        message: `The Alertmanager configuration of ${first}${more}`,
      },
    ];
  }

  #merge(file: LoadedAlertmanagerConfig, teams: readonly StoredTeam[]): LoadedAlertmanagerConfig {
    const namesIn = ({ receivers, timeIntervals }: Omit<Addition, 'routes'>): string[] =>
      [...receivers, ...timeIntervals].map(({ name }) => name);
    const taken = new Set(namesIn(file));
    const added = teams
      .toSorted((a, b) => (a.id < b.id ? -1 : 1))
      .flatMap((team) => {
        try {
          const addition = this.additionOf(team);
          const clash = namesIn(addition).find((name) => taken.has(name));
          if (clash !== undefined)
            throw new Error(`the Alertmanager configuration file also defines ${clash}`);
          return addition;
        } catch (error) {
          this.#errors.set(team.id, errorText(error));
          return [];
        }
      });
    return withAdditions(file, added);
  }
}
