/** Installs a released version from the git history, with the dependencies of its own lock file. */
import { execFileSync } from 'node:child_process';
import { copyFileSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const release = { version: '0.10.0', commit: 'fd23f3e44f0ca7f1fb25a79c510194a0d7cb83d0' } as const;

/** Its data still opens, but it cannot run beside this checkout. */
export const refusedRelease = {
  version: '0.9.0',
  commit: 'b5125216548b14c38299e13d0d3174194db6d08d',
} as const;

/** The second baseline of the release benchmark: it is faster than the last release under some loads. */
export const fastOlderRelease = {
  version: '0.7.0',
  commit: '38724c46d5a090f8ab0fbbdd6493950ae9c0d534',
} as const;

const root = join(import.meta.dirname, '../../..');

/** Returns the path of the release's `torchring` command. The installation is cached under `.cache/`. */
export function installRelease({ version, commit }: { version: string; commit: string } = release): string {
  const directory = join(root, '.cache/releases', version);
  const program = join(directory, 'bin/torchring');
  const marker = join(directory, '.installed');
  if (existsSync(marker)) return program;
  process.stdout.write(
    `Installing release ${version} from commit ${commit}; this needs the full git history\n`,
  );
  rmSync(directory, { recursive: true, force: true });
  mkdirSync(directory, { recursive: true });
  const paths = [
    'bin',
    'build',
    'deploy',
    'src',
    'proto',
    'package.json',
    'package-lock.json',
    'tsconfig.json',
  ];
  const archive = execFileSync('git', ['archive', commit, ...paths], {
    cwd: root,
    maxBuffer: 1 << 28,
  });
  execFileSync('tar', ['-x'], { cwd: directory, input: archive });
  const options = { cwd: directory, stdio: 'inherit', timeout: 600_000 } as const;
  // From 0.5.0 on, the libraries are dev dependencies.
  const needsDev = lockedPackages(directory)['node_modules/fastify']?.dev === true;
  linkDependencies(directory);
  const flags = ['--no-save', '--ignore-scripts', '--no-audit', '--no-fund'];
  execFileSync('npm', ['install', needsDev ? '--include=dev' : '--omit=dev', ...flags], options);
  // The first run builds the bundle.
  execFileSync(process.execPath, [program, '--version'], options);
  writeFileSync(marker, '');
  return program;
}

/** Starts from this checkout's packages, so that npm downloads only those that the release locks at another version. */
function linkDependencies(directory: string): void {
  execFileSync('cp', ['-al', join(root, 'node_modules'), directory]);
  rmSync(join(directory, 'node_modules/.cache'), { recursive: true, force: true });
  // npm rewrites its list of installed packages in place, which through a link would change this checkout's list.
  const list = 'node_modules/.package-lock.json';
  rmSync(join(directory, list));
  copyFileSync(join(root, list), join(directory, list));
}

function lockedPackages(directory: string): Record<string, { dev?: boolean }> {
  return JSON.parse(readFileSync(join(directory, 'package-lock.json'), 'utf8')).packages;
}
