/** Node.js links to GCC's libatomic, which minimal servers and images lack. The packages therefore bring the build machine's copy. */
import { execFileSync } from 'node:child_process';
import { copyFileSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

const file = 'libatomic.so.1';
const output = (command, ...words) => execFileSync(command, words, { encoding: 'utf8' });

/** Copies the library into `lib/`, and returns its section of the licence list. Needs Debian or Ubuntu, as the .deb does. */
export function addLibatomic(directory) {
  const libraries = output('ldd', join(directory, 'bin/node'));
  const path = new RegExp(`${file} => (/\\S+)`).exec(libraries)?.[1];
  if (path === undefined) throw new Error(`${file} was not found; install the package libatomic1`);
  mkdirSync(join(directory, 'lib'));
  copyFileSync(path, join(directory, 'lib', file));

  // biome-ignore lint/suspicious/noTemplateCurlyInString: the format of dpkg-query
  const format = '--showformat=${source:Package}=${source:Version}';
  const source = output('dpkg-query', '--show', format, 'libatomic1');
  const system = /^PRETTY_NAME="(.*)"/m.exec(readFileSync('/etc/os-release', 'utf8'))?.[1];
  const terms = readFileSync(new URL('linked/libatomic.txt', import.meta.url), 'utf8');
  const origin = `lib/${file} is the unchanged file of ${system}. "apt-get source ${source}" fetches its source code there.`;
  // The version of a system package is left out of the heading, so that the list of npm packages does not include it.
  return `## libatomic - from GCC (GPL-3.0-or-later WITH GCC-exception-3.1)\n\n${origin}\n\n${terms}`;
}
