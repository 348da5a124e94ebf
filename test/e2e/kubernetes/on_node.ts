/**
 * Builds the image, starts a one-node Kubernetes, and runs a script on its node.
 *
 * TORCHRING_KUBE_UP names a program with the commands `up`, `down`, `load IMAGE` and `exec COMMAND...`. The last runs
 * a command on the node, with kubectl and helm. The cluster needs a default storage class and the image busybox:local.
 * TORCHRING_IMAGE names an image that is already built.
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';

const run = (program: string, ...words: string[]): void =>
  void execFileSync(program, words, { stdio: 'inherit', cwd: join(import.meta.dirname, '../../..') });

/** The script's arguments are the image's name and those of this process. */
export function runOnNode(script: string, otherImages: readonly string[] = []): void {
  const kubeUp = process.env['TORCHRING_KUBE_UP'];
  if (!kubeUp) throw new Error('Set TORCHRING_KUBE_UP; see test/e2e/kubernetes/on_node.ts');
  const image = process.env['TORCHRING_IMAGE'] || 'torchring:chart-test';
  if (!process.env['TORCHRING_IMAGE']) run('docker', 'build', '--network=host', '-t', image, '.');
  try {
    run(kubeUp, 'up');
    for (const each of [image, ...otherImages]) run(kubeUp, 'load', each);
    run(kubeUp, 'exec', process.execPath, script, image, ...process.argv.slice(2));
  } finally {
    run(kubeUp, 'down');
  }
}
