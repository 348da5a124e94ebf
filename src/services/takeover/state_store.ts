/** Reads and changes the takeover's entry in Raft. */
import { neverMs, putJson, readJson } from '../../alerts/state/index.ts';
import { type Consensus, entryVersion, type KeyedEntry } from '../../cluster/index.ts';
import { CodedError } from '../../lib/base/index.ts';
import { next, type TakeoverEvent, type TakeoverState } from './machine/state.ts';

const key = 'takeover';
const attemptsMax = 20;

export class StateStore {
  readonly #raft: Pick<Consensus, 'keyed' | 'propose'>;
  #decoded: { readonly entry: KeyedEntry; readonly state: TakeoverState } | undefined;

  constructor(raft: Pick<Consensus, 'keyed' | 'propose'>) {
    this.#raft = raft;
  }

  get state(): TakeoverState | undefined {
    const entry = this.#raft.keyed('feature').get(key);
    if (entry === undefined) return undefined;
    if (this.#decoded?.entry !== entry) this.#decoded = { entry, state: readJson(entry) };
    return this.#decoded.state;
  }

  /** Resolves when the committed state reflects the event. Rejects with ProposalError or CodedError. */
  async apply(event: TakeoverEvent): Promise<void> {
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const { state } = this;
      const after = next(state, event);
      if (after === state) return;
      const expected = entryVersion(this.#raft.keyed('feature').get(key));
      await this.#raft.propose({
        kind: 'updateEntryIf',
        update: putJson('feature', key, after, neverMs),
        expected,
      });
    }
    throw new CodedError('unavailable', 'other nodes keep changing the state of the takeover');
  }
}
