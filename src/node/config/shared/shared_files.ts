/** Which version of one kind of file this node runs: its own, or a copy of the one in force. */
import { createHmac } from 'node:crypto';
import { errorText, type Problem } from '../../../lib/base/index.ts';
import { differences, listed } from '../config_summary.ts';
import type { FileSet } from '../file_set.ts';
import type { Version } from '../load_config.ts';
import { Agreement, type AgreementDeps } from './agreement.ts';
import type { CopyExchange } from './copy_exchange.ts';
import type { Copy, KeptFiles } from './kept_state.ts';

const digestLength = 16;
const failureLengthMax = 1_000;

interface Kind<V extends Version> {
  readonly name: string;
  readonly prefix: string;
  /** Whether this node runs its own files whatever is in force. */
  readonly isLocal: boolean;
  readonly load: (files: FileSet) => Promise<V>;
}

interface Deps extends AgreementDeps {
  /** Keys the digests in the Raft log, which depend on the secrets in the files. */
  readonly digestKey: string;
}

export class SharedFiles<V extends Version> {
  readonly agreement: Agreement;
  readonly #kind: Kind<V>;
  readonly #nodeId: string;
  #own: V | undefined;
  #copy: Copy | undefined;
  /** Undefined until `#copy` has been loaded. */
  #loaded: V | undefined;
  /** Why the version in force could not be had. */
  #failure: string | undefined;
  running: V | undefined;
  /** The node read changed files without a quorum, and has not had one for long since. */
  isAlone = false;
  /** The node has run its present files without a quorum. If the others outvote them, work has stopped, which is no rollout. */
  #hasRunAlone = false;

  constructor(kind: Kind<V>, kept: KeptFiles | undefined, deps: Deps) {
    this.#kind = kind;
    this.#nodeId = deps.cluster.nodeId;
    this.#copy = kept?.copy;
    const digestOf = (fingerprint: string): string => {
      if (fingerprint === '') return '';
      // A version keeps its digest when the cluster secret changes.
      if (fingerprint === this.#copy?.fingerprint) return this.#copy.digest;
      return createHmac('sha256', deps.digestKey).update(fingerprint).digest('hex').slice(0, digestLength);
    };
    this.agreement = new Agreement({ name: kind.name, prefix: kind.prefix, blank: '', digestOf }, kept, deps);
  }

  /** `own` is undefined if the node runs without these files. It then takes no part. */
  read(own: V | undefined, hasQuorum: boolean): void {
    this.#keepOwn();
    if (own?.fingerprint !== this.#own?.fingerprint) this.#hasRunAlone = false;
    this.#own = own;
    this.agreement.read(this.#kind.isLocal ? '' : (own?.fingerprint ?? ''));
    this.isAlone ||= !hasQuorum && this.agreement.isChanged;
    this.#hasRunAlone ||= this.isAlone;
  }

  /** The digest of the version to run, or undefined for this node's own files. */
  get wanted(): string | undefined {
    const { agreement } = this;
    const digest = agreement.inForce?.digest;
    if (this.#own === undefined || this.#kind.isLocal || digest === agreement.digest) return undefined;
    return agreement.isOnlyVoter || (this.isAlone && agreement.isChanged) ? undefined : digest;
  }

  /** Whether `running` is the version to run, apart from a reload that has changed nothing shared. */
  get isCurrent(): boolean {
    const { wanted } = this;
    if (wanted === undefined) return this.running?.fingerprint === this.#own?.fingerprint;
    return wanted === this.#copy?.digest && this.running?.fingerprint === this.#copy.fingerprint;
  }

  get kept(): KeptFiles {
    return { ...this.agreement.kept, copy: this.#copy };
  }

  filesOf(digest: string): FileSet | undefined {
    if (digest === this.#copy?.digest) return this.#copy.files;
    return digest === this.agreement.digest ? this.#own?.files : undefined;
  }

  /** The version to run. If that cannot be had, the one that runs or ran last. Never rejects. */
  async obtain(exchange: Pick<CopyExchange, 'fetch'> | undefined): Promise<V | undefined> {
    const { wanted } = this;
    try {
      if (wanted !== undefined) await this.#obtainCopy(wanted, exchange);
      this.#failure = undefined;
    } catch (error) {
      this.#failure = errorText(error).slice(0, failureLengthMax);
    }
    this.#keepOwn();
    // The decision or the node's files may have changed meanwhile.
    if (this.wanted === undefined) return this.#own;
    return (
      (this.wanted === this.#copy?.digest ? this.#loaded : undefined) ??
      this.running ??
      this.#loaded ??
      this.#own
    );
  }

  async #obtainCopy(digest: string, exchange: Pick<CopyExchange, 'fetch'> | undefined): Promise<void> {
    if (digest === this.#copy?.digest && this.#loaded !== undefined) return;
    const isKept = digest === this.#copy?.digest || exchange === undefined;
    const files = isKept ? this.#copy?.files : await exchange.fetch(digest, this.agreement.lacking(digest));
    if (files === undefined) return;
    const loaded = await this.#kind.load(files);
    this.#copy = { digest: (isKept && this.#copy?.digest) || digest, fingerprint: loaded.fingerprint, files };
    this.#loaded = loaded;
  }

  /** Own files that are in force are the copy too, because they may be edited before the next version wins. */
  #keepOwn(): void {
    const { digest, inForce } = this.agreement;
    if (this.#own === undefined || digest !== inForce?.digest) return;
    this.#copy = { digest, fingerprint: this.#own.fingerprint, files: this.#own.files };
    this.#loaded = this.#own;
  }

  problems(): Problem[] {
    const isOutvoted = this.#hasRunAlone && this.wanted !== undefined;
    const message = this.agreement.staysDifferent || isOutvoted ? this.#describe() : undefined;
    return message === undefined ? [] : [{ code: 'config_mismatch', severity: 'warning', message }];
  }

  #describe(): string | undefined {
    const { agreement, running } = this;
    const [own, { name }] = [this.#own, this.#kind];
    if (own === undefined || running === undefined) return undefined;
    if (!this.isCurrent && this.#failure !== undefined)
      return `Failed to get the ${name} that is in force, so this node runs another one; retrying: ${this.#failure}`;
    const lacking = listed(agreement.lacking(agreement.digest).filter((id) => id !== this.#nodeId));
    if (this.wanted === undefined)
      return `This node runs its own ${name}, which no majority has agreed on${lacking && `. It is missing on ${lacking}`}`;
    const summaries = new Map([
      [this.#nodeId, own.summary],
      ['the cluster', running.summary],
    ]);
    const found = differences(summaries).join('; ') || 'secrets differ';
    return agreement.isChanged
      ? `This node's changed ${name} takes effect when most nodes have it. It is missing on ${lacking}. The changes: ${found}`
      : `This node runs the cluster's ${name} in place of its own files: ${found}`;
  }
}
