/** What a node keeps of the cluster's configuration for its next start. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { errorText, type Logger } from '../../../lib/base/index.ts';
import { replaceFile, unlessMissing } from '../../../lib/disk/index.ts';
import type { FileSet } from '../file_set.ts';
import type { KeptVote } from './agreement.ts';

const version = 1;

/** The last version in force that the node had. */
export interface Copy {
  readonly digest: string;
  readonly fingerprint: string;
  readonly files: FileSet;
}

export type KeptFiles = KeptVote & { readonly copy: Copy | undefined };

export interface KeptState {
  readonly prometheus?: KeptFiles;
  readonly alertmanager?: KeptFiles;
  readonly policy?: KeptVote;
}

/** One text that outlasts a restart. */
export interface StateFile {
  read(): Promise<string | undefined>;
  write(text: string): Promise<void>;
}

/** The copies contain secrets, so only the node's user may read the file. */
export function diskStateFile(dataPath: string): StateFile {
  const path = join(dataPath, 'cluster-config.json');
  return {
    read: () => unlessMissing(readFile(path, 'utf8')),
    write: (text) => replaceFile(path, text, 0o600),
  };
}

/** Nothing here fails the node, because its peers have the same files. */
export class StateKeeper {
  readonly #file: StateFile;
  readonly #log: Logger;
  #text: string | undefined;
  #writing: Promise<void> = Promise.resolve();

  constructor(file: StateFile, log: Logger) {
    this.#file = file;
    this.#log = log;
  }

  async read(): Promise<KeptState> {
    try {
      this.#text = await this.#file.read();
      const state = JSON.parse(this.#text ?? '{}') as KeptState & { version?: number };
      return state.version === version ? state : {};
    } catch (error) {
      // The message of a syntax error quotes the text.
      const err = error instanceof SyntaxError ? 'the file is damaged' : errorText(error);
      this.#log.warn({ err }, "Failed to read the stored copy of the cluster's configuration; ignoring it");
      return {};
    }
  }

  /** Writes the state as it is once the earlier writes have ended. Never rejects. */
  write(state: () => KeptState): Promise<void> {
    this.#writing = this.#writing.then(async () => {
      try {
        const text = JSON.stringify({ version, ...state() });
        if (text !== this.#text) await this.#file.write(text);
        this.#text = text;
      } catch (error) {
        this.#log.warn(
          { err: errorText(error) },
          "Failed to store the cluster's configuration; the next start gets it from another node",
        );
      }
    });
    return this.#writing;
  }

  get idle(): Promise<void> {
    return this.#writing;
  }
}
