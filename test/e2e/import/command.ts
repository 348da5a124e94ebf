import { execFile } from 'node:child_process';
import { currentProgram } from '../../harness/node.ts';

/** Runs the command line, with the progress of imports in `stateHome`. */
export function torchring(
  stateHome: string,
  ...words: string[]
): Promise<{ code: unknown; out: string; error: string }> {
  return new Promise((resolve) => {
    const env = { ...process.env, XDG_STATE_HOME: stateHome };
    execFile(process.execPath, [currentProgram, ...words], { env }, (failure, out, error) =>
      resolve({ code: failure?.code ?? 0, out, error }),
    );
  });
}
