/**
 * Keeps a failed write to standard output or error from ending a command with a stack trace. A reader that has gone,
 * as in `| head -1`, is not an error: the command finishes its work, so that its exit code stays meaningful.
 */
export function guardStandardStreams(): void {
  process.stderr.on('error', () => undefined);
  let isReported = false;
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE' || isReported) return;
    isReported = true;
    process.stderr.write(`torchring: failed to write to standard output: ${error.message}\n`);
    process.once('exit', () => {
      process.exitCode ||= 1;
    });
  });
}
